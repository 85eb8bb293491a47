// Debian's Pacemaker and dlm_controld are built against corosync 3.1. Preloaded, this library supplies the three calls that they make
// and that corosync 2.4 lacks. Builds of the same programs against corosync 2.4 do not make these calls.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdint.h>

enum { CS_OK = 1, CS_ERR_LIBRARY = 2 };

struct ring_id {
    uint32_t node;
    uint64_t sequence;
};

// The start of quorum_model_v1_data_t. Its nodelist callback has no counterpart in corosync 2 and is never called.
struct model {
    int version;
    void (*notify)(uint64_t handle, uint32_t quorate, struct ring_id ring, uint32_t count, const uint32_t *members);
};

// Each of the programs opens at most one quorum connection.
static struct model client;

static void notify(uint64_t handle, uint32_t quorate, uint64_t sequence, uint32_t count, uint32_t *members) {
    struct ring_id ring = {count > 0 ? members[0] : 0, sequence};
    client.notify(handle, quorate, ring, count, members);
}

int quorum_model_initialize(uint64_t *handle, int version, struct model *model, uint32_t *type, void *context) {
    int (*initialize)(uint64_t *, void *, uint32_t *) = dlsym(RTLD_DEFAULT, "quorum_initialize");
    void *callbacks[] = {notify};
    if (!initialize) return CS_ERR_LIBRARY;
    client = *model;
    return initialize(handle, callbacks, type);
}

// corosync 2 sends shutdown requests to every cfg client, without a subscription.
int corosync_cfg_trackstart(uint64_t handle, uint8_t flags) { return CS_OK; }
int corosync_cfg_trackstop(uint64_t handle) { return CS_OK; }
