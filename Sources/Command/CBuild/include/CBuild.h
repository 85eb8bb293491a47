/// The commit from which this program was built.
#ifndef CBUILD_H
#define CBUILD_H

/// The abbreviated commit, followed by `+` if there were uncommitted changes; empty outside a git repository.
const char *build_commit(void);

/// The full commit if the sources came from `git archive` (see .gitattributes); otherwise empty.
const char *archived_commit(void);

#endif
