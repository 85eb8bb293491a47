// How the files of this module turn addresses into those of the system, and back.
#ifndef CLINUXNET_ADDRESSES_H
#define CLINUXNET_ADDRESSES_H

#include "CLinuxNet.h"

#include <sys/socket.h>

// Writes no more of `out` than the family needs, and returns how much that is.
socklen_t linuxnet_sockaddr(const linuxnet_address *address, uint16_t port, void *out);

// `port` may be null.
void linuxnet_from_sockaddr(const struct sockaddr *source, linuxnet_address *address, uint16_t *port);

#endif
