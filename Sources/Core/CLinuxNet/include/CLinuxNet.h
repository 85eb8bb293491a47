/// The Linux interfaces that Ringbridge needs and Swift's Glibc module map lacks: epoll, datagram batches, socket
/// options, packet sockets and netlink. Every function returns 0 or a count, or a negative errno. Nothing here knows
/// Ringbridge's protocols. Buffers belong to the caller, and only `linuxnet_batch_create` allocates.
#ifndef CLINUXNET_H
#define CLINUXNET_H

#include <stddef.h>
#include <stdint.h>

/// An IP address: `family` 4 (number in the low half of `low`) or 6 (the address as two numbers).
typedef struct {
    uint64_t high;
    uint64_t low;
    uint8_t family;
} linuxnet_address;

/// A datagram that was received.
typedef struct {
    const uint8_t *bytes;
    uint32_t count;
    /// The source address.
    linuxnet_address address;
    uint16_t port;
    /// Set if the datagram was longer than its buffer.
    uint8_t truncated;
    /// The length of each datagram that the kernel coalesced into this one (the last may be shorter); 0 if it is a
    /// single one.
    uint32_t segment;
} linuxnet_datagram;

/// The maximum number of datagrams per call.
#define LINUXNET_BATCH 64

/// The maximum number of segments per datagram (UDP_MAX_SEGMENTS of older kernels).
#define LINUXNET_SEGMENTS 64

/// Options of `linuxnet_udp_open`.
#define LINUXNET_SHARED 1
#define LINUXNET_BROADCAST 2
/// The address may be another host's (IP_TRANSPARENT).
#define LINUXNET_TRANSPARENT 4
/// The address need not exist yet, and a second socket of the same user with this option takes over all datagrams.
#define LINUXNET_HANDOVER 8

/// A non-blocking UDP socket bound to (`address`, `port`) with SO_PRIORITY 6. A link-local address is that of the interface.
int linuxnet_udp_open(const linuxnet_address *address, uint16_t port, int options, int interface_index);

/// Opens a raw socket that gets a copy of each UDP datagram from `source_port` to (`address`, `port`) that has passed
/// the firewall, whichever process owns that port. Needs CAP_NET_RAW.
int linuxnet_tap_open(const linuxnet_address *address, uint16_t source_port, uint16_t port);

/// Sends a UDP datagram through such a socket. Routing rules that select ports do not see it.
int linuxnet_tap_send(int socket, uint16_t source_port, const linuxnet_address *target, uint16_t port, const void *bytes, uint16_t count);

/// Receives the next datagram. Its payload starts at `offset` in `room`; returns where it ends.
int linuxnet_tap_receive(int socket, uint8_t *room, size_t capacity, linuxnet_address *source, int *offset);

/// Enables or disables the coalescing of consecutive datagrams from one sender (udp(7), UDP_GRO).
int linuxnet_udp_receive_together(int socket, int is_wanted);

/// Opens a socket for querying the kernel's socket table (sock_diag(7)).
int linuxnet_diagnosis_open(void);

/// Returns 1 if a UDP socket is bound to receive at (`address`, `port`), 0 if not, or an error if the kernel cannot
/// answer.
int linuxnet_udp_is_taken(int diagnosis, const linuxnet_address *address, uint16_t port);

/// The arrival time of the datagram read last, in nanoseconds since 1970. The first call enables timestamping.
int64_t linuxnet_udp_arrival(int socket);

/// The port that a socket is bound to.
int linuxnet_udp_port(int socket);

/// Receives the datagrams of a multicast group on an interface.
int linuxnet_group_join(int socket, const linuxnet_address *group, int interface_index);

/// Multicasts of the socket leave through an interface, from `local`, with a hop limit, and are looped back to this host if `loops`.
int linuxnet_group_send(int socket, const linuxnet_address *local, int interface_index, int hops, int loops);

/// Up to LINUXNET_BATCH datagrams for one call, in buffers that the caller owns. A batch is used either to receive or
/// to send.
typedef struct linuxnet_batch linuxnet_batch;

/// Creates an empty batch; NULL if out of memory.
linuxnet_batch *linuxnet_batch_create(void);
void linuxnet_batch_destroy(linuxnet_batch *batch);

/// Datagram `index` of every later call is received into `room`.
void linuxnet_batch_offer(linuxnet_batch *batch, int index, uint8_t *room, uint32_t capacity);

/// Receives up to `count` pending datagrams.
int linuxnet_batch_receive(linuxnet_batch *batch, int socket, int count);

/// Datagram `index` of those that the last call received.
linuxnet_datagram linuxnet_batch_get(const linuxnet_batch *batch, int index);

/// Sets datagram `index`, to be sent to (`address`, `port`). If `segment` is not 0, the kernel splits it into at most
/// LINUXNET_SEGMENTS datagrams of that size.
void linuxnet_batch_put(
    linuxnet_batch *batch, int index, const uint8_t *bytes, uint32_t count, uint16_t segment, const linuxnet_address *address,
    uint16_t port);

/// Sends datagrams `first` to `first + count - 1`. Returns how many the kernel accepted, or the error of the first.
int linuxnet_batch_send(linuxnet_batch *batch, int socket, int first, int count);

/// Sends the segments of datagram `index` individually, for a kernel without UDP segmentation. Returns how many were
/// accepted, and whether any was too large for the interface.
int linuxnet_batch_send_segments(linuxnet_batch *batch, int socket, int index, int *is_too_large);

int linuxnet_epoll_open(void);
int linuxnet_epoll_add(int epoll, int descriptor, uint64_t token);
int linuxnet_epoll_remove(int epoll, int descriptor);

/// Waits for readiness for at most `nanoseconds` (negative: for ever) and fills `tokens`, the lowest first.
int linuxnet_epoll_wait(int epoll, uint64_t *tokens, int capacity, int64_t nanoseconds);

/// Blocks SIGTERM, SIGINT, SIGHUP and SIGPIPE for the process and makes a descriptor from which all but the last are read.
int linuxnet_signals_open(void);

/// The next pending signal; 0 if there is none.
int linuxnet_signals_read(int descriptor);

/// Fills `count` bytes from the system's random source, waiting until it is seeded.
int linuxnet_random(void *bytes, size_t count);

/// An interface of this host.
typedef struct {
    int index;
    int mtu;
    uint8_t hardware[6];
    uint8_t has_hardware;
    uint8_t is_loopback;
} linuxnet_interface;

/// Finds an interface by name.
int linuxnet_interface_named(const char *name, linuxnet_interface *found);

/// Finds the interface that holds `address`, its broadcast address (family 0 where there is none) and the name. Every address
/// of 127.0.0.0/8 is held by the loopback interface.
int linuxnet_interface_holding(
    const linuxnet_address *address, linuxnet_interface *found, linuxnet_address *broadcast, char *name, size_t name_size);

/// The broadcast address of the IPv4 network of an interface that `member` belongs to; of its first network when it belongs to none.
int linuxnet_interface_broadcast(const char *name, const linuxnet_address *member, linuxnet_address *broadcast);

/// Lists at most `capacity` of this host's addresses, optionally only the host addresses (/32, /128). Returns their
/// count.
int linuxnet_local_addresses(linuxnet_address *addresses, int capacity, int only_host_addresses);

/// Adds (`add` not 0) or removes a host address, over netlink.
int linuxnet_address_change(int add, int interface_index, const linuxnet_address *address);

/// Adds (`add` not 0) or removes the rule that routes this host's datagrams to (`address`, `port`) through `table`,
/// over netlink. Returns -EEXIST or -ENOENT if there is nothing to change. A negative `priority` removes a rule of any
/// priority.
int linuxnet_port_rule_change(int add, const linuxnet_address *address, uint16_t port, uint32_t table, int32_t priority);

/// The same for a rule by which datagrams of `family` 4 or 6 from `source_port` to `port` are routed by the main table.
int linuxnet_port_exemption_change(int add, int family, uint16_t source_port, uint16_t port, int32_t priority);

/// Asks the kernel where a UDP datagram from `port` of `source` to `port` of `target` would go: 1 if it stays on this host, 0 if not.
int linuxnet_route_is_local(const linuxnet_address *source, const linuxnet_address *target, uint16_t port);

/// Adds or removes the route in `table` that makes `address` local. Errors are as above, but a missing route gives
/// -ESRCH.
int linuxnet_local_route_change(int add, const linuxnet_address *address, uint32_t table);

/// Opens a descriptor that is notified of every change to rules, routes, addresses and interfaces.
int linuxnet_routing_watch(void);

/// Whether there was such a change since the last call.
int linuxnet_routing_has_changed(int watch);

/// A non-blocking packet socket for frames of one EtherType on one interface.
int linuxnet_packet_open(int interface_index, uint16_t ethertype);

/// Sends a frame, Ethernet header included.
int linuxnet_packet_send(int socket, int interface_index, const uint8_t *frame, size_t count);

/// Receives the next pending frame; 0 if there is none.
int linuxnet_packet_receive(int socket, uint8_t *frame, size_t capacity);

/// An error report for a sent datagram, from the network or from this host.
typedef struct {
    /// The datagram's destination.
    linuxnet_address target;
    uint16_t port;
    /// The errno of the report.
    int32_t error;
    /// Whether the report is an ICMP message, with this `type` and `code`.
    uint8_t is_from_network;
    uint8_t type;
    uint8_t code;
} linuxnet_report;

/// Makes a UDP socket of family 4 or 6 queue such reports for `linuxnet_probe_report`.
int linuxnet_probe_prepare(int socket, int family);

/// Sends `size` zero bytes.
int linuxnet_probe_send(int socket, const linuxnet_address *target, uint16_t port, size_t size);

/// Reads the next report: 1 if there was one, 0 if not.
int linuxnet_probe_report(int socket, linuxnet_report *report);

/// Opens a socket for querying the clocks of other hosts (ICMP Timestamp, RFC 792). Needs CAP_NET_RAW.
int linuxnet_clock_open(void);

/// Sends a timestamp request to an IPv4 address.
int linuxnet_clock_ask(int socket, const linuxnet_address *target, uint16_t identifier);

/// Reads the next reply for `identifier`, in milliseconds since midnight UTC: 1 if there was one, 0 if not.
int linuxnet_clock_answer(int socket, uint16_t identifier, linuxnet_address *source, uint32_t *milliseconds);

/// Creates a close-on-exec pipe.
int linuxnet_pipe(int *reading, int *writing);

/// Binds a Unix stream socket at `path` with mode 0600 and listens.
int linuxnet_unix_listen(const char *path);

/// Connects to the Unix stream socket at `path`.
int linuxnet_unix_connect(const char *path);

/// Sends a datagram to the Unix socket at `path`; one that begins with @ is in the abstract namespace. Waits for room only if `waits`.
int linuxnet_unix_notify(const char *path, const void *bytes, size_t count, int waits);

/// Drops all capabilities except `kept` (one bit each, capabilities(7)) from this thread and the threads that it starts
/// later. If `binds_children` is set, programs that it runs cannot regain them.
int linuxnet_capabilities_keep(uint64_t kept, int binds_children);

/// Locks the program and its libraries in memory, and every other page from its first use, so that no later step waits
/// for a disk.
int linuxnet_memory_lock(void);

/// Opens the entry `name` of a directory without following it if it is a link, and without access to its content (O_PATH).
int linuxnet_entry_open(int directory, const char *name);

/// Reads all of `text` with strptime(3), into seconds since 1970. Unless `format` has `%z`, the time is local.
int linuxnet_time_parse(const char *text, const char *format, int64_t *seconds);

/// Sets the name that ps(1) shows for the calling thread.
void linuxnet_process_name(const char *name);

/// Resets this host at once, without writing anything to disk. Returns only if that is not permitted.
int linuxnet_host_reset(void);

/// Restricts all lookups to the files in /etc, and for host names to DNS, regardless of /etc/nsswitch.conf: a static
/// executable cannot load the host's NSS modules, which were built for the host's C library. Has no effect in a
/// dynamically linked program.
void linuxnet_resolve_without_modules(void);

#endif
