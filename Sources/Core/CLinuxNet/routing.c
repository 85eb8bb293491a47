// Addresses, routes and rules, over rtnetlink(7).
#define _GNU_SOURCE
#include "addresses.h"

#include <errno.h>
#include <linux/fib_rules.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <netinet/in.h>
#include <string.h>
#include <unistd.h>

// An rtnetlink request: the header, the message for its type, and attributes.
struct netlink_request {
    struct nlmsghdr header;
    uint8_t rest[252];
};

static void add_attribute(struct netlink_request *request, int type, const void *value, size_t size) {
    struct rtattr *attribute = (struct rtattr *)((uint8_t *)request + NLMSG_ALIGN(request->header.nlmsg_len));
    attribute->rta_type = (uint16_t)type;
    attribute->rta_len = (uint16_t)RTA_LENGTH(size);
    memcpy(RTA_DATA(attribute), value, size);
    request->header.nlmsg_len = NLMSG_ALIGN(request->header.nlmsg_len) + RTA_ALIGN(attribute->rta_len);
}

// Starts a request of `type` with room for a message of `size` bytes, which it returns.
static void *start_request(struct netlink_request *request, int type, int add, size_t size) {
    memset(request, 0, sizeof(*request));
    request->header.nlmsg_type = (uint16_t)type;
    request->header.nlmsg_flags = (uint16_t)(NLM_F_REQUEST | NLM_F_ACK | (add ? NLM_F_CREATE | NLM_F_EXCL : 0));
    request->header.nlmsg_len = (uint32_t)NLMSG_LENGTH(size);
    return NLMSG_DATA(&request->header);
}

// The first message of the kernel's answer.
struct netlink_answer {
    struct nlmsghdr header;
    union {
        struct nlmsgerr error;
        struct rtmsg route;
    };
    uint8_t rest[1024];
};

// 0 or a negative errno.
static int ask(const struct netlink_request *request, struct netlink_answer *answer) {
    int descriptor = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    if (descriptor < 0) return -errno;
    struct sockaddr_nl kernel = {.nl_family = AF_NETLINK};
    if (sendto(descriptor, request, request->header.nlmsg_len, 0, (struct sockaddr *)&kernel, sizeof(kernel)) < 0) {
        return failed_close(descriptor);
    }
    ssize_t count = recv(descriptor, answer, sizeof(*answer), 0);
    if (count < 0) return failed_close(descriptor);
    close(descriptor);
    if (count < (ssize_t)(sizeof(answer->header) + sizeof(answer->route))) return -EPROTO;
    return answer->header.nlmsg_type == NLMSG_ERROR ? answer->error.error : 0;
}

static int carry_out(const struct netlink_request *request) {
    struct netlink_answer answer;
    return ask(request, &answer);
}

int linuxnet_routing_watch(void) {
    int descriptor = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_ROUTE);
    if (descriptor < 0) return -errno;
    // An unbound netlink socket receives no notifications.
    const struct sockaddr_nl own = {.nl_family = AF_NETLINK};
    if (bind(descriptor, (const struct sockaddr *)&own, sizeof(own)) < 0) return failed_close(descriptor);
    // Removing an interface or address also removes its IPv4 routes, without a notification for them.
    const int groups[] = {RTNLGRP_IPV4_RULE, RTNLGRP_IPV4_ROUTE, RTNLGRP_IPV4_IFADDR, RTNLGRP_IPV6_RULE, RTNLGRP_IPV6_ROUTE, RTNLGRP_LINK};
    for (size_t index = 0; index < sizeof(groups) / sizeof(groups[0]); index++) {
        if (set_int(descriptor, SOL_NETLINK, NETLINK_ADD_MEMBERSHIP, groups[index]) < 0) return failed_close(descriptor);
    }
    return descriptor;
}

int linuxnet_routing_has_changed(int watch) {
    int changed = 0;
    uint8_t byte;
    // Discard the notifications. An overflow also counts as a change.
    while (recv(watch, &byte, sizeof(byte), 0) >= 0 || errno == ENOBUFS || errno == EINTR) changed = 1;
    return changed;
}

// The 4 or 16 bytes of an address in network order; returns how many.
static size_t address_bytes(const linuxnet_address *address, uint8_t *bytes) {
    struct sockaddr_storage local;
    linuxnet_sockaddr(address, 0, &local);
    size_t size = address->family == 4 ? 4 : 16;
    memcpy(bytes, size == 4 ? (void *)&((struct sockaddr_in *)&local)->sin_addr : (void *)&((struct sockaddr_in6 *)&local)->sin6_addr, size);
    return size;
}

int linuxnet_address_change(int add, int interface_index, const linuxnet_address *address) {
    struct netlink_request request;
    struct ifaddrmsg *message = start_request(&request, add ? RTM_NEWADDR : RTM_DELADDR, add, sizeof(*message));
    uint8_t bytes[16];
    size_t size = address_bytes(address, bytes);
    message->ifa_family = address->family == 4 ? AF_INET : AF_INET6;
    message->ifa_prefixlen = (uint8_t)(size * 8);
    message->ifa_index = (uint32_t)interface_index;
    // The caller has already probed the address, so the kernel's duplicate address detection would only add delay.
    message->ifa_flags = address->family == 6 ? IFA_F_NODAD : 0;
    add_attribute(&request, IFA_ADDRESS, bytes, size);
    add_attribute(&request, IFA_LOCAL, bytes, size);
    return carry_out(&request);
}

static struct fib_rule_hdr *start_rule(struct netlink_request *request, int add, int family, uint16_t port, uint32_t table, int32_t priority) {
    struct fib_rule_hdr *message = start_request(request, add ? RTM_NEWRULE : RTM_DELRULE, add, sizeof(*message));
    message->family = family == 4 ? AF_INET : AF_INET6;
    message->action = FR_ACT_TO_TBL;
    uint8_t protocol = IPPROTO_UDP;
    struct fib_rule_port_range ports = {.start = port, .end = port};
    add_attribute(request, FRA_IP_PROTO, &protocol, sizeof(protocol));
    add_attribute(request, FRA_DPORT_RANGE, &ports, sizeof(ports));
    add_attribute(request, FRA_TABLE, &table, sizeof(table));
    if (priority >= 0) add_attribute(request, FRA_PRIORITY, &priority, sizeof(priority));
    return message;
}

int linuxnet_port_rule_change(int add, const linuxnet_address *address, uint16_t port, uint32_t table, int32_t priority) {
    struct netlink_request request;
    struct fib_rule_hdr *message = start_rule(&request, add, address->family, port, table, priority);
    uint8_t bytes[16];
    size_t size = address_bytes(address, bytes);
    message->dst_len = (uint8_t)(size * 8);
    add_attribute(&request, FRA_DST, bytes, size);
    return carry_out(&request);
}

int linuxnet_port_exemption_change(int add, int family, uint16_t source_port, uint16_t port, int32_t priority) {
    struct netlink_request request;
    start_rule(&request, add, family, port, RT_TABLE_MAIN, priority);
    struct fib_rule_port_range ports = {.start = source_port, .end = source_port};
    add_attribute(&request, FRA_SPORT_RANGE, &ports, sizeof(ports));
    return carry_out(&request);
}

int linuxnet_route_is_local(const linuxnet_address *source, const linuxnet_address *target, uint16_t port) {
    struct netlink_request request;
    struct rtmsg *message = start_request(&request, RTM_GETROUTE, 0, sizeof(*message));
    uint8_t bytes[16];
    size_t size = address_bytes(target, bytes);
    message->rtm_family = target->family == 4 ? AF_INET : AF_INET6;
    message->rtm_dst_len = message->rtm_src_len = (uint8_t)(size * 8);
    add_attribute(&request, RTA_DST, bytes, size);
    add_attribute(&request, RTA_SRC, bytes, address_bytes(source, bytes));
    uint8_t protocol = IPPROTO_UDP;
    uint16_t ordered = htons(port);
    add_attribute(&request, RTA_IP_PROTO, &protocol, sizeof(protocol));
    add_attribute(&request, RTA_SPORT, &ordered, sizeof(ordered));
    add_attribute(&request, RTA_DPORT, &ordered, sizeof(ordered));
    struct netlink_answer answer;
    int result = ask(&request, &answer);
    if (result < 0) return result;
    return answer.header.nlmsg_type == RTM_NEWROUTE ? answer.route.rtm_type == RTN_LOCAL : -EPROTO;
}

int linuxnet_local_route_change(int add, const linuxnet_address *address, uint32_t table) {
    struct netlink_request request;
    struct rtmsg *message = start_request(&request, add ? RTM_NEWROUTE : RTM_DELROUTE, add, sizeof(*message));
    uint8_t bytes[16];
    size_t size = address_bytes(address, bytes);
    message->rtm_family = address->family == 4 ? AF_INET : AF_INET6;
    message->rtm_dst_len = (uint8_t)(size * 8);
    message->rtm_protocol = RTPROT_STATIC;
    message->rtm_scope = RT_SCOPE_HOST;
    message->rtm_type = RTN_LOCAL;
    uint32_t loopback = if_nametoindex("lo");
    add_attribute(&request, RTA_DST, bytes, size);
    add_attribute(&request, RTA_TABLE, &table, sizeof(table));
    add_attribute(&request, RTA_OIF, &loopback, sizeof(loopback));
    return carry_out(&request);
}
