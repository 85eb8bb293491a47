#include "CBuild.h"

#ifndef BUILD_COMMIT
#define BUILD_COMMIT ""
#endif

const char *build_commit(void) {
    return BUILD_COMMIT;
}

const char *archived_commit(void) {
    const char *commit = "$Format:%H$";
    return commit[0] == '$' ? "" : commit;
}
