/// What this program was built from.
#ifndef CBUILD_H
#define CBUILD_H

/// The commit, with `+` behind it when files had been changed since; empty when it was not built from a git repository.
const char *build_commit(void);

#endif
