// Helpers shared by this module's files, mainly for converting to and from socket addresses.
#ifndef CLINUXNET_ADDRESSES_H
#define CLINUXNET_ADDRESSES_H

#include "CLinuxNet.h"

#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

// Writes only as many bytes of `out` as the family needs, and returns that length.
socklen_t linuxnet_sockaddr(const linuxnet_address *address, uint16_t port, void *out);

// `port` may be null.
void linuxnet_from_sockaddr(const struct sockaddr *source, linuxnet_address *address, uint16_t *port);

static inline int failed_close(int descriptor) {
    int error = errno;
    close(descriptor);
    return -error;
}

static inline int set_int(int socket, int level, int option, int value) {
    return setsockopt(socket, level, option, &value, sizeof(value));
}

#endif
