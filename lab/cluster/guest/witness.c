// A CPG client that sends numbered messages and logs what corosync tells it. It reconnects whenever corosync restarts.
// Usage: witness NODE LARGEST_MESSAGE
//
//   TIME connected LIFE             LIFE names this connection, as NODE.MILLISECONDS
//   TIME ring NUMBER NODE,NODE      the Totem membership
//   TIME group NODE,NODE            the members of the process group
//   TIME message LIFE NUMBER        a delivery; `damaged` if its size or content is wrong
//   TIME disconnected
//
// NODE is the last byte of a node id, so that a node keeps its number if corosync makes its id from its address.
#include <corosync/cpg.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { PERIOD_MS = 250, RETRY_MS = 100, LIMIT = 100000, NODE_MASK = 0xff };

struct header {
    char life[32];
    uint32_t number, size;
};

static double now(void) {
    struct timespec time;
    clock_gettime(CLOCK_REALTIME, &time);
    return time.tv_sec + time.tv_nsec / 1e9;
}

static unsigned char filler(uint32_t number, size_t offset) { return (number * 131 + offset * 7 + offset / 251) & 0xff; }

static void delivered(cpg_handle_t handle, const struct cpg_name *group, uint32_t node, uint32_t pid, void *data, size_t size) {
    struct header header = {0};
    memcpy(&header, data, size < sizeof header ? size : sizeof header);
    header.life[sizeof header.life - 1] = 0;
    int intact = size == header.size && strtoul(header.life, NULL, 10) == (node & NODE_MASK) && header.life[strspn(header.life, "0123456789.")] == 0;
    for (size_t offset = sizeof header; intact && offset < size; offset++)
        intact = ((unsigned char *)data)[offset] == filler(header.number, offset);
    if (intact)
        printf("%.3f message %s %" PRIu32 "\n", now(), header.life, header.number);
    else
        printf("%.3f damaged\n", now());
}

static void group_changed(cpg_handle_t handle, const struct cpg_name *group, const struct cpg_address *members, size_t count,
                          const struct cpg_address *left, size_t left_count, const struct cpg_address *joined, size_t joined_count) {
    printf("%.3f group ", now());
    for (size_t index = 0; index < count; index++) printf("%s%" PRIu32, index ? "," : "", members[index].nodeid & NODE_MASK);
    printf("\n");
}

static void ring_changed(cpg_handle_t handle, struct cpg_ring_id ring, uint32_t count, const uint32_t *members) {
    printf("%.3f ring %" PRIu64 " ", now(), (uint64_t)ring.seq);
    for (size_t index = 0; index < count; index++) printf("%s%" PRIu32, index ? "," : "", members[index] & NODE_MASK);
    printf("\n");
}

// Returns when the connection is lost.
static void converse(cpg_handle_t handle, const char *node, uint32_t largest) {
    static unsigned char message[LIMIT];
    struct header header = {0};
    struct pollfd connection = {.events = POLLIN};
    cpg_fd_get(handle, &connection.fd);
    snprintf(header.life, sizeof header.life, "%s.%.0f", node, now() * 1000);
    printf("%.3f connected %s\n", now(), header.life);
    for (double due = now();;) {
        double wait = due - now();
        if (poll(&connection, 1, wait > 0 ? (int)(wait * 1000) + 1 : 0) > 0) {
            cs_error_t result = cpg_dispatch(handle, CS_DISPATCH_ALL);
            if (result != CS_OK && result != CS_ERR_TRY_AGAIN) return;
        }
        if (now() < due) continue;
        due = now() + PERIOD_MS / 1000.0;
        // Every other message is as large as allowed; the rest vary.
        header.size = header.number % 2 ? largest : sizeof header + header.number * 7919u % (largest - sizeof header);
        memcpy(message, &header, sizeof header);
        for (size_t offset = sizeof header; offset < header.size; offset++) message[offset] = filler(header.number, offset);
        cs_error_t result = cpg_mcast_joined(handle, CPG_TYPE_AGREED, &(struct iovec){message, header.size}, 1);
        if (result == CS_OK)
            header.number++;
        else if (result != CS_ERR_TRY_AGAIN)
            return;
    }
}

int main(int count, char **arguments) {
    unsigned long largest = count == 3 ? strtoul(arguments[2], NULL, 10) : 0;
    if (largest <= sizeof(struct header) || largest > LIMIT) {
        fprintf(stderr, "usage: witness NODE LARGEST_MESSAGE (%zu to %d bytes)\n", sizeof(struct header) + 1, LIMIT);
        return 2;
    }
    signal(SIGPIPE, SIG_IGN);
    setvbuf(stdout, NULL, _IOLBF, 0);
    cpg_model_v1_data_t callbacks = {CPG_MODEL_V1, delivered, group_changed, ring_changed, CPG_MODEL_V1_DELIVER_INITIAL_TOTEM_CONF};
    for (;; poll(NULL, 0, RETRY_MS)) {
        cpg_handle_t handle;
        if (cpg_model_initialize(&handle, CPG_MODEL_V1, (cpg_model_data_t *)&callbacks, NULL) != CS_OK) continue;
        cs_error_t result;
        while ((result = cpg_join(handle, &(struct cpg_name){7, "witness"})) == CS_ERR_TRY_AGAIN) poll(NULL, 0, RETRY_MS);
        if (result == CS_OK) {
            converse(handle, arguments[1], largest);
            printf("%.3f disconnected\n", now());
        }
        cpg_finalize(handle);
    }
}
