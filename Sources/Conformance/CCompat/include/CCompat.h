#ifndef CCOMPAT_H
#define CCOMPAT_H

/* Each function returns -1 and sets errno if it fails. */

/* Creates a socket in the network namespace at `path`. The calling thread stays in its own namespace. */
int compat_socket(const char *path, int domain, int type);

/* Opens a promiscuous packet socket on an Ethernet interface of the network namespace at `path`, and writes a pcap header to `file`. */
int compat_capture_open(const char *path, const char *interface, int file);

/* Appends the frames that have arrived to `file`, without waiting. Returns how many frames the kernel has dropped since the last call. */
int compat_capture_drain(int capture, int file);

#endif
