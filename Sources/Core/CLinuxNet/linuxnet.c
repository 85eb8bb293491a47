#define _GNU_SOURCE
#include "addresses.h"

#include <arpa/inet.h>
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <link.h>
#include <linux/capability.h>
#include <linux/filter.h>
#include <linux/if_packet.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <netinet/in.h>
#include <netinet/udp.h>
#include <nss.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/random.h>
#include <sys/reboot.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

// cman and the ring daemons both ask for this priority.
static const int socket_priority = 6;
// Room for a burst of a whole ring's window from every sender.
static const int socket_buffer = 4 << 20;

socklen_t linuxnet_sockaddr(const linuxnet_address *address, uint16_t port, void *out) {
    if (address->family == 4) {
        struct sockaddr_in in = {.sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl((uint32_t)address->low)};
        memcpy(out, &in, sizeof(in));
        return sizeof(in);
    }
    struct sockaddr_in6 in6 = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
    uint64_t halves[2] = {htobe64(address->high), htobe64(address->low)};
    memcpy(&in6.sin6_addr, halves, sizeof(halves));
    memcpy(out, &in6, sizeof(in6));
    return sizeof(in6);
}

void linuxnet_from_sockaddr(const struct sockaddr *source, linuxnet_address *address, uint16_t *port) {
    memset(address, 0, sizeof(*address));
    if (source->sa_family == AF_INET) {
        const struct sockaddr_in *in = (const struct sockaddr_in *)source;
        address->family = 4;
        address->low = ntohl(in->sin_addr.s_addr);
        if (port) *port = ntohs(in->sin_port);
    } else if (source->sa_family == AF_INET6) {
        const struct sockaddr_in6 *in6 = (const struct sockaddr_in6 *)source;
        uint64_t halves[2];
        memcpy(halves, &in6->sin6_addr, sizeof(halves));
        address->family = 6;
        address->high = be64toh(halves[0]);
        address->low = be64toh(halves[1]);
        if (port) *port = ntohs(in6->sin6_port);
    }
}

// Link-local addresses and multicast groups are meaningful only together with an interface (RFC 4007).
static int needs_scope(const linuxnet_address *address) {
    return address->family == 6 && (address->high >> 54 == 0xFE80 >> 6 || address->high >> 48 == 0xFF02);
}

int linuxnet_udp_open(const linuxnet_address *address, uint16_t port, int options, int interface_index) {
    struct sockaddr_storage local;
    socklen_t length = linuxnet_sockaddr(address, port, &local);
    if (needs_scope(address)) ((struct sockaddr_in6 *)&local)->sin6_scope_id = (uint32_t)interface_index;
    int descriptor = socket(local.ss_family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (descriptor < 0) return -errno;
    if (local.ss_family == AF_INET6 && set_int(descriptor, IPPROTO_IPV6, IPV6_V6ONLY, 1) < 0) return failed_close(descriptor);
    if ((options & LINUXNET_SHARED) && set_int(descriptor, SOL_SOCKET, SO_REUSEADDR, 1) < 0) return failed_close(descriptor);
    if (options & LINUXNET_TRANSPARENT) {
        int level = local.ss_family == AF_INET ? IPPROTO_IP : IPPROTO_IPV6;
        if (set_int(descriptor, level, local.ss_family == AF_INET ? IP_TRANSPARENT : IPV6_TRANSPARENT, 1) < 0) return failed_close(descriptor);
    }
    if (options & LINUXNET_HANDOVER) {
        if (set_int(descriptor, SOL_SOCKET, SO_REUSEPORT, 1) < 0) return failed_close(descriptor);
        if (set_int(descriptor, IPPROTO_IP, IP_FREEBIND, 1) < 0) return failed_close(descriptor);
    }
    if ((options & LINUXNET_BROADCAST) && set_int(descriptor, SOL_SOCKET, SO_BROADCAST, 1) < 0) return failed_close(descriptor);
    if (set_int(descriptor, SOL_SOCKET, SO_PRIORITY, socket_priority) < 0) return failed_close(descriptor);
    // A privileged process may exceed the system's limit; other processes are capped at it.
    if (set_int(descriptor, SOL_SOCKET, SO_RCVBUFFORCE, socket_buffer) < 0) set_int(descriptor, SOL_SOCKET, SO_RCVBUF, socket_buffer);
    if (set_int(descriptor, SOL_SOCKET, SO_SNDBUFFORCE, socket_buffer) < 0) set_int(descriptor, SOL_SOCKET, SO_SNDBUF, socket_buffer);
    if (bind(descriptor, (struct sockaddr *)&local, length) < 0) return failed_close(descriptor);
    if (options & LINUXNET_HANDOVER) {
        // Sockets that share a port are numbered in bind order, and a single remaining socket gets everything
        // (socket(7)).
        struct sock_filter second[] = {BPF_STMT(BPF_RET | BPF_K, 1)};
        struct sock_fprog program = {.len = 1, .filter = second};
        if (setsockopt(descriptor, SOL_SOCKET, SO_ATTACH_REUSEPORT_CBPF, &program, sizeof(program)) < 0) return failed_close(descriptor);
    }
    return descriptor;
}

int linuxnet_tap_open(const linuxnet_address *address, uint16_t source_port, uint16_t port) {
    int is_ipv4 = address->family == 4;
    int descriptor = socket(is_ipv4 ? AF_INET : AF_INET6, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, IPPROTO_UDP);
    if (descriptor < 0) return -errno;
    // An IPv4 raw socket sees the IP header; an IPv6 one does not.
    struct sock_filter code[] = {
        BPF_STMT(is_ipv4 ? BPF_LDX | BPF_B | BPF_MSH : BPF_LDX | BPF_IMM, 0),
        BPF_STMT(BPF_LD | BPF_W | BPF_IND, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, (uint32_t)source_port << 16 | port, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, 0xFFFF),
        BPF_STMT(BPF_RET | BPF_K, 0),
    };
    struct sock_fprog program = {.len = sizeof(code) / sizeof(code[0]), .filter = code};
    if (setsockopt(descriptor, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof(program)) < 0) return failed_close(descriptor);
    if (!is_ipv4 && set_int(descriptor, IPPROTO_IPV6, IPV6_CHECKSUM, offsetof(struct udphdr, check)) < 0) return failed_close(descriptor);
    struct sockaddr_storage local;
    socklen_t length = linuxnet_sockaddr(address, 0, &local);
    if (bind(descriptor, (struct sockaddr *)&local, length) < 0) return failed_close(descriptor);
    // Until it had its filter and its address, the socket queued every UDP datagram that reached the host.
    while (recv(descriptor, NULL, 0, 0) >= 0) {}
    return descriptor;
}

int linuxnet_tap_send(int socket, uint16_t source_port, const linuxnet_address *target, uint16_t port, const void *bytes, uint16_t count) {
    struct udphdr udp = {.source = htons(source_port), .dest = htons(port), .len = htons((uint16_t)(sizeof(udp) + count))};
    struct sockaddr_storage remote;
    struct iovec parts[] = {{&udp, sizeof(udp)}, {(void *)bytes, count}};
    struct msghdr message = {.msg_name = &remote, .msg_namelen = linuxnet_sockaddr(target, 0, &remote), .msg_iov = parts, .msg_iovlen = 2};
    return sendmsg(socket, &message, MSG_DONTWAIT) < 0 ? -errno : 0;
}

int linuxnet_tap_receive(int socket, uint8_t *room, size_t capacity, linuxnet_address *source, int *offset) {
    struct sockaddr_storage remote;
    socklen_t length = sizeof(remote);
    ssize_t count = recvfrom(socket, room, capacity, MSG_DONTWAIT, (struct sockaddr *)&remote, &length);
    if (count <= 0) return count < 0 ? -errno : -EAGAIN;
    linuxnet_from_sockaddr((struct sockaddr *)&remote, source, NULL);
    *offset = (source->family == 4 ? (room[0] & 0xF) * 4 : 0) + (int)sizeof(struct udphdr);
    return count < *offset ? -EBADMSG : (int)count;
}

int linuxnet_diagnosis_open(void) {
    int descriptor = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    return descriptor < 0 ? -errno : descriptor;
}

int linuxnet_udp_is_taken(int diagnosis, const linuxnet_address *address, uint16_t port) {
    struct {
        struct nlmsghdr header;
        struct inet_diag_req_v2 message;
    } request;
    memset(&request, 0, sizeof(request));
    request.header.nlmsg_len = sizeof(request);
    request.header.nlmsg_type = SOCK_DIAG_BY_FAMILY;
    request.header.nlmsg_flags = NLM_F_REQUEST;
    request.message.sdiag_family = address->family == 4 ? AF_INET : AF_INET6;
    request.message.sdiag_protocol = IPPROTO_UDP;
    request.message.idiag_states = ~0U;
    // These are the addresses of an incoming datagram: the kernel swaps source and destination in this lookup
    // (udp_diag.c).
    struct sockaddr_storage target;
    linuxnet_sockaddr(address, port, &target);
    if (address->family == 4) memcpy(request.message.id.idiag_dst, &((struct sockaddr_in *)&target)->sin_addr, 4);
    else memcpy(request.message.id.idiag_dst, &((struct sockaddr_in6 *)&target)->sin6_addr, 16);
    request.message.id.idiag_dport = htons(port);
    request.message.id.idiag_cookie[0] = request.message.id.idiag_cookie[1] = INET_DIAG_NOCOOKIE;
    struct sockaddr_nl kernel = {.nl_family = AF_NETLINK};
    if (sendto(diagnosis, &request, sizeof(request), 0, (struct sockaddr *)&kernel, sizeof(kernel)) < 0) return -errno;
    struct {
        struct nlmsghdr header;
        struct nlmsgerr error;
        uint8_t rest[1024];
    } answer;
    ssize_t count = recv(diagnosis, &answer, sizeof(answer), 0);
    if (count < 0) return -errno;
    if (answer.header.nlmsg_type == SOCK_DIAG_BY_FAMILY) return 1;
    return answer.header.nlmsg_type == NLMSG_ERROR && answer.error.error == -ENOENT ? 0 : -EPROTO;
}

int64_t linuxnet_udp_arrival(int socket) {
    struct timespec time;
    if (ioctl(socket, SIOCGSTAMPNS, &time) < 0) return -errno;
    return (int64_t)time.tv_sec * 1000000000 + time.tv_nsec;
}

int linuxnet_udp_port(int socket) {
    struct sockaddr_storage local;
    socklen_t length = sizeof(local);
    if (getsockname(socket, (struct sockaddr *)&local, &length) < 0) return -errno;
    linuxnet_address address;
    uint16_t port = 0;
    linuxnet_from_sockaddr((struct sockaddr *)&local, &address, &port);
    return port;
}

int linuxnet_group_join(int socket, const linuxnet_address *group, int interface_index) {
    struct group_req request;
    memset(&request, 0, sizeof(request));
    request.gr_interface = (uint32_t)interface_index;
    linuxnet_sockaddr(group, 0, &request.gr_group);
    int level = group->family == 4 ? IPPROTO_IP : IPPROTO_IPV6;
    // Otherwise the socket also receives the group's traffic on interfaces where another socket has joined it. Kernels
    // before 4.20 lack the option for IPv6, which matters only to a ring with one group on two networks.
    (void)set_int(socket, level, group->family == 4 ? IP_MULTICAST_ALL : IPV6_MULTICAST_ALL, 0);
    return setsockopt(socket, level, MCAST_JOIN_GROUP, &request, sizeof(request)) < 0 ? -errno : 0;
}

int linuxnet_group_send(int socket, const linuxnet_address *local, int interface_index, int hops, int loops) {
    if (local->family == 4) {
        struct ip_mreqn request = {.imr_ifindex = interface_index};
        request.imr_address.s_addr = htonl((uint32_t)local->low);
        if (setsockopt(socket, IPPROTO_IP, IP_MULTICAST_IF, &request, sizeof(request)) < 0) return -errno;
        if (set_int(socket, IPPROTO_IP, IP_MULTICAST_TTL, hops) < 0) return -errno;
        return set_int(socket, IPPROTO_IP, IP_MULTICAST_LOOP, loops) < 0 ? -errno : 0;
    }
    if (set_int(socket, IPPROTO_IPV6, IPV6_MULTICAST_IF, interface_index) < 0) return -errno;
    if (set_int(socket, IPPROTO_IPV6, IPV6_MULTICAST_HOPS, hops) < 0) return -errno;
    return set_int(socket, IPPROTO_IPV6, IPV6_MULTICAST_LOOP, loops) < 0 ? -errno : 0;
}

// The headers for recvmmsg and sendmmsg. They are set up once: for a small packet, filling them in on every call would
// cost as much as all other processing outside the kernel.
struct linuxnet_batch {
    struct mmsghdr messages[LINUXNET_BATCH];
    struct iovec vectors[LINUXNET_BATCH];
    struct sockaddr_in6 ends[LINUXNET_BATCH];
    // The segment size of each datagram: a uint16_t when sending, an int when receiving.
    union {
        struct cmsghdr header;
        uint8_t room[CMSG_SPACE(sizeof(int))];
    } segments[LINUXNET_BATCH];
    // How many headers the last call has written to.
    int received;
};

linuxnet_batch *linuxnet_batch_create(void) {
    linuxnet_batch *batch = calloc(1, sizeof(*batch));
    for (int i = 0; batch && i < LINUXNET_BATCH; i++) {
        struct msghdr *header = &batch->messages[i].msg_hdr;
        header->msg_iov = &batch->vectors[i];
        header->msg_iovlen = 1;
        header->msg_name = &batch->ends[i];
        header->msg_namelen = sizeof(batch->ends[i]);
    }
    return batch;
}

void linuxnet_batch_destroy(linuxnet_batch *batch) {
    free(batch);
}

void linuxnet_batch_offer(linuxnet_batch *batch, int index, uint8_t *room, uint32_t capacity) {
    batch->vectors[index] = (struct iovec){.iov_base = room, .iov_len = capacity};
    batch->messages[index].msg_hdr.msg_control = &batch->segments[index];
    batch->messages[index].msg_hdr.msg_controllen = sizeof(batch->segments[index]);
}

int linuxnet_batch_receive(linuxnet_batch *batch, int socket, int count) {
    for (int i = 0; i < batch->received; i++) {
        batch->messages[i].msg_hdr.msg_namelen = sizeof(batch->ends[i]);
        batch->messages[i].msg_hdr.msg_controllen = sizeof(batch->segments[i]);
    }
    int received = recvmmsg(socket, batch->messages, (unsigned)count, MSG_DONTWAIT, NULL);
    batch->received = received < 0 ? 0 : received;
    return received < 0 ? -errno : received;
}

linuxnet_datagram linuxnet_batch_get(const linuxnet_batch *batch, int index) {
    const struct mmsghdr *message = &batch->messages[index];
    linuxnet_datagram datagram = {
        .bytes = batch->vectors[index].iov_base,
        .count = message->msg_len,
        .truncated = (message->msg_hdr.msg_flags & MSG_TRUNC) != 0,
    };
    linuxnet_from_sockaddr((const struct sockaddr *)&batch->ends[index], &datagram.address, &datagram.port);
    const struct cmsghdr *control = CMSG_FIRSTHDR(&message->msg_hdr);
    if (control && control->cmsg_level == SOL_UDP && control->cmsg_type == UDP_GRO) {
        int segment;
        memcpy(&segment, CMSG_DATA(control), sizeof(segment));
        if (segment > 0 && (uint32_t)segment < datagram.count) datagram.segment = (uint32_t)segment;
    }
    return datagram;
}

void linuxnet_batch_put(
    linuxnet_batch *batch, int index, const uint8_t *bytes, uint32_t count, uint16_t segment, const linuxnet_address *address,
    uint16_t port) {
    batch->vectors[index] = (struct iovec){.iov_base = (void *)bytes, .iov_len = count};
    struct msghdr *header = &batch->messages[index].msg_hdr;
    header->msg_namelen = linuxnet_sockaddr(address, port, &batch->ends[index]);
    header->msg_control = segment ? &batch->segments[index] : NULL;
    header->msg_controllen = segment ? CMSG_SPACE(sizeof(segment)) : 0;
    if (!segment) return;
    struct cmsghdr *control = &batch->segments[index].header;
    *control = (struct cmsghdr){.cmsg_len = CMSG_LEN(sizeof(segment)), .cmsg_level = SOL_UDP, .cmsg_type = UDP_SEGMENT};
    memcpy(CMSG_DATA(control), &segment, sizeof(segment));
}

int linuxnet_batch_send(linuxnet_batch *batch, int socket, int first, int count) {
    int sent = sendmmsg(socket, &batch->messages[first], (unsigned)count, MSG_DONTWAIT);
    return sent < 0 ? -errno : sent;
}

int linuxnet_batch_send_segments(linuxnet_batch *batch, int socket, int index, int *is_too_large) {
    struct msghdr header = batch->messages[index].msg_hdr;
    struct iovec vector = batch->vectors[index];
    uint16_t segment;
    memcpy(&segment, CMSG_DATA(&batch->segments[index].header), sizeof(segment));
    header.msg_iov = &vector;
    header.msg_control = NULL;
    header.msg_controllen = 0;
    int taken = 0;
    for (size_t rest = vector.iov_len; rest > 0; rest -= vector.iov_len) {
        vector.iov_len = rest < segment ? rest : segment;
        if (sendmsg(socket, &header, MSG_DONTWAIT) >= 0) taken++;
        else if (errno == EMSGSIZE) *is_too_large = 1;
        vector.iov_base = (uint8_t *)vector.iov_base + vector.iov_len;
    }
    return taken;
}

int linuxnet_udp_receive_together(int socket, int is_wanted) {
    return set_int(socket, SOL_UDP, UDP_GRO, is_wanted) < 0 ? -errno : 0;
}

int linuxnet_epoll_open(void) {
    int descriptor = epoll_create1(EPOLL_CLOEXEC);
    return descriptor < 0 ? -errno : descriptor;
}

int linuxnet_epoll_add(int epoll, int descriptor, uint64_t token) {
    struct epoll_event event = {.events = EPOLLIN, .data = {.u64 = token}};
    if (epoll_ctl(epoll, EPOLL_CTL_ADD, descriptor, &event) == 0) return 0;
    if (errno != EEXIST) return -errno;
    return epoll_ctl(epoll, EPOLL_CTL_MOD, descriptor, &event) < 0 ? -errno : 0;
}

int linuxnet_epoll_remove(int epoll, int descriptor) {
    return epoll_ctl(epoll, EPOLL_CTL_DEL, descriptor, NULL) < 0 ? -errno : 0;
}

int linuxnet_epoll_wait(int epoll, uint64_t *tokens, int capacity, int64_t nanoseconds) {
    struct epoll_event events[LINUXNET_BATCH];
    if (capacity > LINUXNET_BATCH) capacity = LINUXNET_BATCH;
    struct timespec span = {.tv_sec = nanoseconds / 1000000000, .tv_nsec = nanoseconds % 1000000000};
    int ready = epoll_pwait2(epoll, events, capacity, nanoseconds < 0 ? NULL : &span, NULL);
    if (ready < 0 && errno == ENOSYS) {
        // The fallback before Linux 5.11. Round up, so that the wait never ends before the timer is due.
        int64_t milliseconds = nanoseconds < 0 ? -1 : (nanoseconds + 999999) / 1000000;
        ready = epoll_wait(epoll, events, capacity, (int)(milliseconds > 60000 ? 60000 : milliseconds));
    }
    if (ready < 0) return errno == EINTR ? 0 : -errno;
    for (int i = 0; i < ready; i++) {
        int place = i;
        for (; place > 0 && tokens[place - 1] > events[i].data.u64; place--) tokens[place] = tokens[place - 1];
        tokens[place] = events[i].data.u64;
    }
    return ready;
}

int linuxnet_signals_open(void) {
    sigset_t blocked, wanted;
    sigemptyset(&wanted);
    sigaddset(&wanted, SIGTERM);
    sigaddset(&wanted, SIGINT);
    sigaddset(&wanted, SIGUSR1);
    // With nohup, SIGHUP stays ignored.
    struct sigaction hangup;
    if (sigaction(SIGHUP, NULL, &hangup) == 0 && hangup.sa_handler != SIG_IGN) sigaddset(&wanted, SIGHUP);
    blocked = wanted;
    sigaddset(&blocked, SIGPIPE);
    if (pthread_sigmask(SIG_BLOCK, &blocked, NULL) != 0) return -EINVAL;
    int descriptor = signalfd(-1, &wanted, SFD_NONBLOCK | SFD_CLOEXEC);
    return descriptor < 0 ? -errno : descriptor;
}

int linuxnet_signals_read(int descriptor) {
    struct signalfd_siginfo information;
    ssize_t count = read(descriptor, &information, sizeof(information));
    if (count == (ssize_t)sizeof(information)) return (int)information.ssi_signo;
    return count < 0 && errno != EAGAIN ? -errno : 0;
}

int linuxnet_random(void *bytes, size_t count) {
    size_t filled = 0;
    while (filled < count) {
        ssize_t result = getrandom((uint8_t *)bytes + filled, count - filled, 0);
        if (result > 0) filled += (size_t)result;
        else if (errno != EINTR) return -errno;
    }
    return 0;
}

static int describe_interface(const char *name, linuxnet_interface *found) {
    memset(found, 0, sizeof(*found));
    // A truncated name could be that of another interface.
    if (strlen(name) >= IFNAMSIZ) return -ENODEV;
    int descriptor = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (descriptor < 0) return -errno;
    struct ifreq request;
    memset(&request, 0, sizeof(request));
    strncpy(request.ifr_name, name, IFNAMSIZ - 1);
    if (ioctl(descriptor, SIOCGIFINDEX, &request) < 0) return failed_close(descriptor);
    found->index = request.ifr_ifindex;
    if (ioctl(descriptor, SIOCGIFMTU, &request) == 0) found->mtu = request.ifr_mtu;
    if (ioctl(descriptor, SIOCGIFFLAGS, &request) == 0) found->is_loopback = (request.ifr_flags & IFF_LOOPBACK) != 0;
    if (ioctl(descriptor, SIOCGIFHWADDR, &request) == 0 && request.ifr_hwaddr.sa_family == 1 /* ARPHRD_ETHER */) {
        memcpy(found->hardware, request.ifr_hwaddr.sa_data, sizeof(found->hardware));
        found->has_hardware = 1;
    }
    close(descriptor);
    return 0;
}

int linuxnet_interface_named(const char *name, linuxnet_interface *found) {
    return describe_interface(name, found);
}

// The broadcast address for an interface's IPv4 address; 0 if there is none. An address that was added without one, as
// `ip addr add` does, still has it: the kernel delivers to the last address of the network.
static uint32_t broadcast_of(const struct ifaddrs *each) {
    if (!(each->ifa_flags & IFF_BROADCAST) || !each->ifa_netmask) return 0;
    uint32_t own = ntohl(((struct sockaddr_in *)each->ifa_addr)->sin_addr.s_addr);
    uint32_t mask = ntohl(((struct sockaddr_in *)each->ifa_netmask)->sin_addr.s_addr);
    if (each->ifa_broadaddr && each->ifa_broadaddr->sa_family == AF_INET) {
        uint32_t told = ntohl(((struct sockaddr_in *)each->ifa_broadaddr)->sin_addr.s_addr);
        if (told && told != own) return told;
    }
    // A network of one or two addresses has no room for one.
    return ~mask > 1 ? own | ~mask : 0;
}

// Whether an address was added without a network, as /32 or /128.
static int is_host_address(const struct ifaddrs *each) {
    linuxnet_address mask;
    if (!each->ifa_netmask) return 0;
    linuxnet_from_sockaddr(each->ifa_netmask, &mask, NULL);
    return mask.family == 4 ? mask.low == 0xFFFFFFFF : mask.high == UINT64_MAX && mask.low == UINT64_MAX;
}

int linuxnet_local_addresses(linuxnet_address *addresses, int capacity, int only_host_addresses) {
    struct ifaddrs *all;
    if (getifaddrs(&all) < 0) return -errno;
    int count = 0;
    for (struct ifaddrs *each = all; each && count < capacity; each = each->ifa_next) {
        if (!each->ifa_addr || (only_host_addresses && !is_host_address(each))) continue;
        linuxnet_from_sockaddr(each->ifa_addr, &addresses[count], NULL);
        if (addresses[count].family) count++;
    }
    freeifaddrs(all);
    return count;
}

int linuxnet_interface_holding(
    const linuxnet_address *address, linuxnet_interface *found, linuxnet_address *broadcast, char *name, size_t name_size) {
    struct ifaddrs *all;
    if (getifaddrs(&all) < 0) return -errno;
    int is_loopback = address->family == 4 && (address->low >> 24) == 127;
    int result = -EADDRNOTAVAIL;
    memset(broadcast, 0, sizeof(*broadcast));
    for (struct ifaddrs *each = all; each; each = each->ifa_next) {
        if (!each->ifa_addr) continue;
        linuxnet_address held;
        linuxnet_from_sockaddr(each->ifa_addr, &held, NULL);
        if (held.family != address->family) continue;
        int same = held.high == address->high && held.low == address->low;
        if (!same && !(is_loopback && (each->ifa_flags & IFF_LOOPBACK))) continue;
        // The loopback interface has no broadcast address of its own, but the kernel delivers to that of its network.
        if (is_loopback) {
            broadcast->family = 4;
            broadcast->low = 0x7FFFFFFF;
        } else if (held.family == 4 && broadcast_of(each)) {
            broadcast->family = 4;
            broadcast->low = broadcast_of(each);
        }
        strncpy(name, each->ifa_name, name_size - 1);
        name[name_size - 1] = 0;
        result = describe_interface(each->ifa_name, found);
        break;
    }
    freeifaddrs(all);
    return result;
}

int linuxnet_interface_broadcast(const char *name, const linuxnet_address *member, linuxnet_address *broadcast) {
    struct ifaddrs *all;
    if (getifaddrs(&all) < 0) return -errno;
    memset(broadcast, 0, sizeof(*broadcast));
    for (struct ifaddrs *each = all; each; each = each->ifa_next) {
        if (!each->ifa_addr || each->ifa_addr->sa_family != AF_INET || strcmp(each->ifa_name, name) != 0 || !broadcast_of(each)) continue;
        uint32_t own = ntohl(((struct sockaddr_in *)each->ifa_addr)->sin_addr.s_addr);
        uint32_t mask = ntohl(((struct sockaddr_in *)each->ifa_netmask)->sin_addr.s_addr);
        int is_member = member->family == 4 && ((own ^ (uint32_t)member->low) & mask) == 0;
        if (broadcast->family && !is_member) continue;
        broadcast->family = 4;
        broadcast->low = broadcast_of(each);
        if (is_member) break;
    }
    freeifaddrs(all);
    return broadcast->family ? 0 : -EADDRNOTAVAIL;
}

int linuxnet_packet_open(int interface_index, uint16_t ethertype) {
    // With a protocol, the socket would receive from all interfaces until it is bound.
    int descriptor = socket(AF_PACKET, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (descriptor < 0) return -errno;
    struct sockaddr_ll local = {.sll_family = AF_PACKET, .sll_protocol = htons(ethertype), .sll_ifindex = interface_index};
    if (bind(descriptor, (struct sockaddr *)&local, sizeof(local)) < 0) return failed_close(descriptor);
    return descriptor;
}

int linuxnet_packet_send(int socket, int interface_index, const uint8_t *frame, size_t count) {
    struct sockaddr_ll target = {.sll_family = AF_PACKET, .sll_ifindex = interface_index, .sll_halen = 6};
    if (count >= 6) memcpy(target.sll_addr, frame, 6);
    return sendto(socket, frame, count, MSG_DONTWAIT, (struct sockaddr *)&target, sizeof(target)) < 0 ? -errno : 0;
}

int linuxnet_packet_receive(int socket, uint8_t *frame, size_t capacity) {
    ssize_t count = recv(socket, frame, capacity, MSG_DONTWAIT);
    if (count >= 0) return (int)count;
    return errno == EAGAIN || errno == EINTR ? 0 : -errno;
}

int linuxnet_pipe(int *reading, int *writing) {
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) < 0) return -errno;
    *reading = ends[0];
    *writing = ends[1];
    return 0;
}

static int unix_address(const char *path, struct sockaddr_un *address) {
    memset(address, 0, sizeof(*address));
    address->sun_family = AF_UNIX;
    if (strlen(path) >= sizeof(address->sun_path)) return -ENAMETOOLONG;
    strcpy(address->sun_path, path);
    return 0;
}

int linuxnet_unix_connect(const char *path) {
    struct sockaddr_un address;
    int result = unix_address(path, &address);
    if (result < 0) return result;
    int descriptor = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (descriptor < 0) return -errno;
    // The backlog of a stopped listener fills up, and connect() would then wait forever.
    struct timeval timeout = {.tv_sec = 1};
    if (setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout)) < 0) return failed_close(descriptor);
    if (connect(descriptor, (struct sockaddr *)&address, sizeof(address)) < 0) return failed_close(descriptor);
    return descriptor;
}

int linuxnet_unix_notify(const char *path, const void *bytes, size_t count, int waits) {
    struct sockaddr_un address;
    int result = unix_address(path, &address);
    if (result < 0) return result;
    socklen_t length = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + strlen(path));
    if (path[0] == '@') address.sun_path[0] = 0;
    int descriptor = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (descriptor < 0) return -errno;
    int flags = MSG_NOSIGNAL | (waits ? 0 : MSG_DONTWAIT);
    if (sendto(descriptor, bytes, count, flags, (struct sockaddr *)&address, length) < 0) return failed_close(descriptor);
    close(descriptor);
    return 0;
}

int linuxnet_unix_listen(const char *path) {
    struct sockaddr_un address;
    int result = unix_address(path, &address);
    if (result < 0) return result;
    int descriptor = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (descriptor < 0) return -errno;
    // The file inherits the descriptor's mode, so other users can never connect.
    if (fchmod(descriptor, 0600) < 0) return failed_close(descriptor);
    if (bind(descriptor, (struct sockaddr *)&address, sizeof(address)) < 0) return failed_close(descriptor);
    if (listen(descriptor, 16) < 0) return failed_close(descriptor);
    return descriptor;
}

int linuxnet_capabilities_keep(uint64_t kept, int binds_children) {
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct sets[2];
    if (syscall(SYS_capget, &header, sets) < 0) return -errno;
    if (binds_children) {
        // This needs a capability that is dropped below. A process without it is not root, so its children gain nothing
        // from the bounding set.
        for (int number = 0; prctl(PR_CAPBSET_READ, number) >= 0; number++) {
            if (!(number < 64 && kept >> number & 1)) prctl(PR_CAPBSET_DROP, number);
        }
        if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0) return -errno;
    }
    for (int half = 0; half < 2; half++) {
        sets[half].permitted &= (uint32_t)(kept >> 32 * half);
        sets[half].effective &= sets[half].permitted;
        sets[half].inheritable = 0;
    }
    return syscall(SYS_capset, &header, sets) < 0 ? -errno : 0;
}

// The first byte of a page may lie between variables.
__attribute__((no_sanitize("address", "thread")))
static int read_segments(struct dl_phdr_info *object, size_t size, void *data) {
    uintptr_t page = (uintptr_t)sysconf(_SC_PAGESIZE);
    for (int index = 0; index < object->dlpi_phnum; index++) {
        const ElfW(Phdr) *segment = &object->dlpi_phdr[index];
        if (segment->p_type != PT_LOAD || !(segment->p_flags & PF_R)) continue;
        uintptr_t start = object->dlpi_addr + segment->p_vaddr;
        for (uintptr_t place = start & ~(page - 1); place < start + segment->p_filesz; place += page) (void)*(volatile const char *)place;
    }
    return 0;
}

int linuxnet_memory_lock(void) {
    // Without MCL_ONFAULT (Linux 4.4), every thread's 8 MB stack would be allocated, and all writable data copied.
    if (mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT) < 0) return mlockall(MCL_CURRENT | MCL_FUTURE) < 0 ? -errno : 0;
    dl_iterate_phdr(read_segments, NULL);
    return 0;
}

int linuxnet_entry_open(int directory, const char *name) {
    int descriptor = openat(directory, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    return descriptor < 0 ? -errno : descriptor;
}

int linuxnet_time_parse(const char *text, const char *format, int64_t *seconds) {
    struct tm fields = {.tm_isdst = -1};
    const char *end = strptime(text, format, &fields);
    if (!end || *end) return -EINVAL;
    // timegm resets it.
    long offset = fields.tm_gmtoff;
    *seconds = strstr(format, "%z") ? timegm(&fields) - offset : mktime(&fields);
    return 0;
}

void linuxnet_process_name(const char *name) {
    prctl(PR_SET_NAME, name);
}

int linuxnet_host_reset(void) {
    // reboot(2) first shuts devices down, the watchdog among them, and can hang there while processes go on writing.
    int trigger = open("/proc/sysrq-trigger", O_WRONLY | O_CLOEXEC);
    if (trigger >= 0) {
        (void)!write(trigger, "b", 1);
        close(trigger);
    }
    reboot(RB_AUTOBOOT);
    return -errno;
}

void linuxnet_resolve_without_modules(void) {
#ifdef STATIC_EXECUTABLE
    // All of nss/databases.def in glibc 2.36. The services `files` and `dns` are part of the C library itself.
    static const char *const databases[] = {
        "aliases", "ethers", "group", "group_compat", "gshadow", "initgroups", "netgroup", "networks", "passwd",
        "passwd_compat", "protocols", "publickey", "rpc", "services", "shadow", "shadow_compat",
    };
    for (size_t index = 0; index < sizeof databases / sizeof *databases; index++) {
        __nss_configure_lookup(databases[index], "files");
    }
    __nss_configure_lookup("hosts", "files dns");
#endif
}
