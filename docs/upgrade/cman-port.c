/*
 * A program on a cman port, for a node that runs corosync. See cman-programs.md.
 *
 *     cc -o cman-port cman-port.c -lcpg
 *     ./cman-port PORT
 *
 * Reads the commands "send NODE TEXT" (0 means all other nodes) and "ask NODE", and prints what arrives.
 */
#include <corosync/cpg.h>
#include <endian.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

#define MAX_PAYLOAD 1480
#define PROXY_PID 0
#define ASK_AGAIN_MS 1000

/* corosync answers CS_ERR_TRY_AGAIN while its ring changes. */
#define MUST(call)                                                     \
    do {                                                               \
        cs_error_t result;                                             \
        while ((result = (call)) == CS_ERR_TRY_AGAIN)                  \
            usleep(10000);                                             \
        if (result != CS_OK) {                                         \
            fprintf(stderr, "%s: corosync error %d\n", #call, result); \
            exit(1);                                                   \
        }                                                              \
    } while (0)

struct header {
    uint8_t target_port, source_port, pad[2];
    uint32_t flags, source, target;
};

enum { QUESTION, CLOSED, LISTENING };

struct query {
    uint64_t tag;
    uint32_t node;
    uint8_t port, kind, pad[2];
};

static unsigned int port, own_id;
static struct cpg_name group;
static struct query query;
static int query_is_ordered;

static void on_message(cpg_handle_t handle, const struct cpg_name *name, uint32_t node, uint32_t pid,
                       void *data, size_t length)
{
    struct header header;

    if (length < sizeof header)
        return;
    memcpy(&header, data, sizeof header);
    /* CPG delivers every message to every member, including its sender. */
    if (header.target == 0 ? node != own_id : le32toh(header.target) == own_id)
        printf("message %u %.*s\n", node, (int)(length - sizeof header), (char *)data + sizeof header);
}

static void on_change(cpg_handle_t handle, const struct cpg_name *name,
                      const struct cpg_address *members, size_t member_count,
                      const struct cpg_address *left, size_t left_count,
                      const struct cpg_address *joined, size_t joined_count)
{
    for (size_t i = 0; i < left_count; i++)
        printf("closed %u\n", left[i].nodeid);
    for (size_t i = 0; i < joined_count; i++)
        if (joined[i].nodeid == own_id)
            printf("bound %u\n", own_id);
}

/* cman_send_data() */
static void send_data(cpg_handle_t handle, uint32_t node, void *data, size_t length)
{
    struct header header = {
        .target_port = port, .source_port = port, .source = htole32(own_id), .target = htole32(node)};
    struct iovec parts[] = {{&header, sizeof header}, {data, length}};

    MUST(cpg_mcast_joined(handle, CPG_TYPE_AGREED, parts, 2));
}

static void on_query(cpg_handle_t handle, const struct cpg_name *name, uint32_t node, uint32_t pid,
                     void *data, size_t length)
{
    if (length != sizeof query || memcmp(data, &query.tag, sizeof query.tag) != 0)
        return;
    query_is_ordered = 1;
    if (pid == PROXY_PID)
        memcpy(&query, data, sizeof query);
}

/* Returns the pid of a process of `node` in a group, or -1. */
static long process_of(cpg_handle_t handle, struct cpg_name *name, uint32_t node)
{
    struct cpg_address members[CPG_MEMBERS_MAX];
    int count = CPG_MEMBERS_MAX;

    MUST(cpg_membership_get(handle, name, members, &count));
    for (int i = 0; i < count; i++)
        if (members[i].nodeid == node)
            return members[i].pid;
    return -1;
}

/* cman_is_listening() */
static int is_listening(uint32_t node)
{
    static uint16_t counter;
    struct cpg_name queries = {strlen("cman.query"), "cman.query"};
    cpg_callbacks_t callbacks = {on_query, NULL};
    struct iovec part = {&query, sizeof query};
    struct pollfd input = {.events = POLLIN};
    cpg_handle_t handle;

    query = (struct query){
        .tag = (uint64_t)own_id << 48 | (uint64_t)getpid() << 16 | ++counter, .node = htole32(node), .port = port};
    query_is_ordered = 0;
    MUST(cpg_initialize(&handle, &callbacks));
    MUST(cpg_fd_get(handle, &input.fd));
    MUST(cpg_join(handle, &queries));
    while (query.kind == QUESTION) {
        MUST(cpg_mcast_joined(handle, CPG_TYPE_AGREED, &part, 1));
        while (query.kind == QUESTION && poll(&input, 1, ASK_AGAIN_MS) > 0) {
            MUST(cpg_dispatch(handle, CS_DISPATCH_ALL));
            /* A node without a proxy is an upgraded one, or down. */
            if (query_is_ordered && process_of(handle, &queries, node) != PROXY_PID)
                query.kind = process_of(handle, &group, node) < 0 ? CLOSED : LISTENING;
        }
    }
    MUST(cpg_finalize(handle));
    return query.kind == LISTENING;
}

int main(int argc, char **argv)
{
    cpg_callbacks_t callbacks = {on_message, on_change};
    struct pollfd inputs[] = {{.events = POLLIN}, {.fd = STDIN_FILENO, .events = POLLIN}};
    cpg_handle_t handle;
    char line[2 * MAX_PAYLOAD];
    unsigned int node;
    int start;

    if (argc != 2 || sscanf(argv[1], "%u", &port) != 1 || port < 3 || port > 255) {
        fprintf(stderr, "usage: cman-port PORT, from 3 to 255\n");
        return 2;
    }
    setbuf(stdin, NULL);
    setlinebuf(stdout);
    /* The length does not count the final NUL. */
    group.length = snprintf(group.value, sizeof group.value, "cman.%u", port);
    MUST(cpg_initialize(&handle, &callbacks));
    MUST(cpg_local_get(handle, &own_id));
    MUST(cpg_fd_get(handle, &inputs[0].fd));
    MUST(cpg_join(handle, &group));
    while (poll(inputs, 2, -1) > 0) {
        if (inputs[0].revents)
            MUST(cpg_dispatch(handle, CS_DISPATCH_ALL));
        else if (!fgets(line, sizeof line, stdin))
            break;
        else if (sscanf(line, "send %u %n", &node, &start) == 1)
            send_data(handle, node, line + start, strcspn(line + start, "\n"));
        else if (sscanf(line, "ask %u", &node) == 1)
            printf("listening %u %s\n", node, is_listening(node) ? "yes" : "no");
        else
            fprintf(stderr, "unknown command: use \"send NODE TEXT\" or \"ask NODE\"\n");
    }
    MUST(cpg_finalize(handle));
    return 0;
}
