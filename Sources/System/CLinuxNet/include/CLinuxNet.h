/// What Ringbridge needs of Linux and Swift's Glibc module map lacks: epoll, batches of datagrams, socket options, packet
/// sockets and addresses over netlink. Every function returns 0 or a count, or a negative errno. Nothing here knows a protocol
/// of Ringbridge; buffers belong to the caller; only `linuxnet_batch_create` allocates.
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
    /// Whom it came from.
    linuxnet_address address;
    uint16_t port;
    /// Set when the datagram was longer than the room for it.
    uint8_t truncated;
    /// Length of each of the datagrams that the kernel has put together here, the last of which may be shorter; 0 for a single one.
    uint32_t segment;
} linuxnet_datagram;

/// The most datagrams that one call moves.
#define LINUXNET_BATCH 64

/// The most datagrams into which the kernel cuts one (UDP_MAX_SEGMENTS of its older versions).
#define LINUXNET_SEGMENTS 64

/// Options of `linuxnet_udp_open`.
#define LINUXNET_SHARED 1
#define LINUXNET_BROADCAST 2
/// The address may be another host's (IP_TRANSPARENT).
#define LINUXNET_TRANSPARENT 4
/// The address may be missing for now, and a second socket of the same user with this option takes over all datagrams.
#define LINUXNET_HANDOVER 8

/// A non-blocking UDP socket bound to (`address`, `port`) with SO_PRIORITY 6. A link-local address is that of the interface.
int linuxnet_udp_open(const linuxnet_address *address, uint16_t port, int options, int interface_index);

/// A raw socket that gets a copy of each UDP datagram from `source_port` to (`address`, `port`) that has passed the firewall, whoever has
/// that port. Needs CAP_NET_RAW.
int linuxnet_tap_open(const linuxnet_address *address, uint16_t source_port, uint16_t port);

/// Sends a UDP datagram through such a socket. Routing rules that select ports do not see it.
int linuxnet_tap_send(int socket, uint16_t source_port, const linuxnet_address *target, uint16_t port, const void *bytes, uint16_t count);

/// Takes the next datagram. Returns where its payload ends in `room`; it begins at `offset`.
int linuxnet_tap_receive(int socket, uint8_t *room, size_t capacity, linuxnet_address *source, int *offset);

/// Lets the kernel hand over datagrams of one sender that follow each other together (udp(7), UDP_GRO), or forbids it with 0.
int linuxnet_udp_receive_together(int socket, int is_wanted);

/// Opens the kernel's table of sockets for questions (sock_diag(7)).
int linuxnet_diagnosis_open(void);

/// Whether a UDP socket receives what is sent to (`address`, `port`): 1 if so, 0 if not, or an error where the kernel cannot tell.
int linuxnet_udp_is_taken(int diagnosis, const linuxnet_address *address, uint16_t port);

/// When the datagram that was read last came to this host, in nanoseconds since 1970. The first call has the kernel note it from then on.
int64_t linuxnet_udp_arrival(int socket);

/// The port that a socket is bound to.
int linuxnet_udp_port(int socket);

/// Receives the datagrams of a multicast group on an interface.
int linuxnet_group_join(int socket, const linuxnet_address *group, int interface_index);

/// Multicasts of the socket leave through an interface, from `local`, with a hop limit, and are looped back to this host if `loops`.
int linuxnet_group_send(int socket, const linuxnet_address *local, int interface_index, int hops, int loops);

/// Up to LINUXNET_BATCH datagrams that one call moves. Their bytes lie where the caller has them; a batch either receives or sends.
typedef struct linuxnet_batch linuxnet_batch;

/// An empty batch; NULL without memory.
linuxnet_batch *linuxnet_batch_create(void);
void linuxnet_batch_destroy(linuxnet_batch *batch);

/// Datagram `index` of every later call is received into `room`.
void linuxnet_batch_offer(linuxnet_batch *batch, int index, uint8_t *room, uint32_t capacity);

/// Takes up to `count` datagrams that wait.
int linuxnet_batch_receive(linuxnet_batch *batch, int socket, int count);

/// Datagram `index` of those that the last call received.
linuxnet_datagram linuxnet_batch_get(const linuxnet_batch *batch, int index);

/// Makes datagram `index` what is to be sent to (`address`, `port`). With a `segment` other than 0 the kernel cuts it into datagrams of so
/// many bytes, at most LINUXNET_SEGMENTS.
void linuxnet_batch_put(
    linuxnet_batch *batch, int index, const uint8_t *bytes, uint32_t count, uint16_t segment, const linuxnet_address *address,
    uint16_t port);

/// Sends datagrams `first` to `first + count - 1`; returns how many the kernel took, or the error of the first.
int linuxnet_batch_send(linuxnet_batch *batch, int socket, int first, int count);

/// Sends the segments of datagram `index` one by one, for a kernel that does not cut them; returns how many it took, and whether any was too
/// large for the interface.
int linuxnet_batch_send_segments(linuxnet_batch *batch, int socket, int index, int *is_too_large);

int linuxnet_epoll_open(void);
int linuxnet_epoll_add(int epoll, int descriptor, uint64_t token);
int linuxnet_epoll_remove(int epoll, int descriptor);

/// Waits for readiness for at most `nanoseconds` (negative: for ever) and fills `tokens`, the lowest first.
int linuxnet_epoll_wait(int epoll, uint64_t *tokens, int capacity, int64_t nanoseconds);

/// Blocks SIGTERM, SIGINT, SIGHUP and SIGPIPE for the process and makes a descriptor from which all but the last are read.
int linuxnet_signals_open(void);

/// The next signal that waits; 0 when none does.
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

/// The addresses that this host has, or those of them that have no network (/32, /128), at most `capacity`; returns how many.
int linuxnet_local_addresses(linuxnet_address *addresses, int capacity, int only_host_addresses);

/// Adds (`add` not 0) or removes a host address, over netlink.
int linuxnet_address_change(int add, int interface_index, const linuxnet_address *address);

/// Adds (`add` not 0) or removes the rule by which datagrams of this host to (`address`, `port`) are routed by `table`, over netlink;
/// -EEXIST where it is there already, -ENOENT where it is not. A negative `priority` removes a rule of any priority.
int linuxnet_port_rule_change(int add, const linuxnet_address *address, uint16_t port, uint32_t table, int32_t priority);

/// The same for a rule by which datagrams of `family` 4 or 6 from `source_port` to `port` are routed by the main table.
int linuxnet_port_exemption_change(int add, int family, uint16_t source_port, uint16_t port, int32_t priority);

/// Asks the kernel where a UDP datagram from `port` of `source` to `port` of `target` would go: 1 if it stays on this host, 0 if not.
int linuxnet_route_is_local(const linuxnet_address *source, const linuxnet_address *target, uint16_t port);

/// Adds or removes the route of `table` by which `address` is this host's own; errors as above, but -ESRCH where it is not there.
int linuxnet_local_route_change(int add, const linuxnet_address *address, uint32_t table);

/// A descriptor that hears of every change of rules, routes, addresses and interfaces.
int linuxnet_routing_watch(void);

/// Whether there was one since the last call.
int linuxnet_routing_has_changed(int watch);

/// A non-blocking packet socket for frames of one EtherType on one interface.
int linuxnet_packet_open(int interface_index, uint16_t ethertype);

/// Sends a frame, Ethernet header included.
int linuxnet_packet_send(int socket, int interface_index, const uint8_t *frame, size_t count);

/// Takes the next frame that waits; 0 when none does.
int linuxnet_packet_receive(int socket, uint8_t *frame, size_t capacity);

/// What the network, or this host, said of a datagram that was sent.
typedef struct {
    /// Where the datagram was to go.
    linuxnet_address target;
    uint16_t port;
    /// The errno that stands for the report.
    int32_t error;
    /// Whether an ICMP message said it; `type` and `code` are then its own.
    uint8_t is_from_network;
    uint8_t type;
    uint8_t code;
} linuxnet_report;

/// Keeps such reports for `linuxnet_probe_report`, for a UDP socket of family 4 or 6.
int linuxnet_probe_prepare(int socket, int family);

/// Sends `size` zero bytes.
int linuxnet_probe_send(int socket, const linuxnet_address *target, uint16_t port, size_t size);

/// Takes the next report: 1 if there was one, 0 if not.
int linuxnet_probe_report(int socket, linuxnet_report *report);

/// A socket for questions about the clocks of other hosts (ICMP Timestamp, RFC 792). Needs CAP_NET_RAW.
int linuxnet_clock_open(void);

/// Asks the host at an IPv4 address.
int linuxnet_clock_ask(int socket, const linuxnet_address *target, uint16_t identifier);

/// Takes the next answer to questions of `identifier`, in milliseconds since midnight, universal time: 1 if there was one, 0 if not.
int linuxnet_clock_answer(int socket, uint16_t identifier, linuxnet_address *source, uint32_t *milliseconds);

/// Makes a pipe whose ends are closed when another program is run.
int linuxnet_pipe(int *reading, int *writing);

/// Binds a Unix stream socket at `path` with mode 0600 and listens.
int linuxnet_unix_listen(const char *path);

/// Connects to the Unix stream socket at `path`.
int linuxnet_unix_connect(const char *path);

/// Sends a datagram to the Unix socket at `path`; one that begins with @ is in the abstract namespace. Waits for room only if `waits`.
int linuxnet_unix_notify(const char *path, const void *bytes, size_t count, int waits);

/// Takes all capabilities but those of `kept` (a bit each, capabilities(7)) from this thread and those that it will start; if
/// `binds_children`, programs that it runs cannot regain them.
int linuxnet_capabilities_keep(uint64_t kept, int binds_children);

/// Keeps in memory all of the program and its libraries, and every other page from its first use on: no later step waits for a disk.
int linuxnet_memory_lock(void);

/// Opens the entry `name` of a directory without following it if it is a link, and without access to its content (O_PATH).
int linuxnet_entry_open(int directory, const char *name);

/// Sets the name that ps(1) shows for the calling thread.
void linuxnet_process_name(const char *name);

/// Resets this host at once, without writing anything to disk. Returns only if that is not permitted.
int linuxnet_host_reset(void);

/// Names of hosts are looked up in /etc/hosts and by DNS only, whatever /etc/nsswitch.conf says: a static executable cannot load the
/// modules of this host, which were built for its own C library. Without effect in a program that is linked dynamically.
void linuxnet_resolve_without_modules(void);

#endif
