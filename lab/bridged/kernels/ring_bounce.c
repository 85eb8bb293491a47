/* ring-bounce PORT: on an upgraded node, prints "bound", and answers as guest/bounce.c does. */
#include <corosync/cpg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/uio.h>

/* docs/protocol/cman-on-totem.md#header, on a little-endian machine. */
struct header {
    uint8_t target_port, source_port, pad[2];
    uint32_t flags, source, target;
};

static unsigned own_id;

static void answer(cpg_handle_t handle, const struct cpg_name *group, uint32_t node, uint32_t pid, void *data,
                   size_t length)
{
    struct header *header = data;
    struct iovec message = {data, length};

    if (length < sizeof *header || header->target != own_id)
        return;
    header->source = own_id;
    header->target = node;
    while (cpg_mcast_joined(handle, CPG_TYPE_AGREED, &message, 1) == CS_ERR_TRY_AGAIN)
        continue;
}

int main(int argc, char **argv)
{
    cpg_callbacks_t callbacks = {answer, NULL};
    struct cpg_name group;
    cpg_handle_t handle;

    group.length = snprintf(group.value, sizeof group.value, "cman.%d", atoi(argv[1]));
    if (cpg_initialize(&handle, &callbacks) != CS_OK || cpg_local_get(handle, &own_id) != CS_OK
        || cpg_join(handle, &group) != CS_OK)
        return 1;
    puts("bound");
    fflush(stdout);
    return cpg_dispatch(handle, CS_DISPATCH_BLOCKING) != CS_OK;
}
