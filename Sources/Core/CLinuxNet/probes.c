#define _GNU_SOURCE
#include "addresses.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/ip_icmp.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include <linux/errqueue.h>

int linuxnet_probe_prepare(int socket, int family) {
    int on = 1;
    int level = family == 4 ? IPPROTO_IP : IPPROTO_IPV6;
    return setsockopt(socket, level, family == 4 ? IP_RECVERR : IPV6_RECVERR, &on, sizeof(on)) < 0 ? -errno : 0;
}

int linuxnet_probe_send(int socket, const linuxnet_address *target, uint16_t port, size_t size) {
    static const uint8_t zeros[65535];
    struct sockaddr_storage end;
    socklen_t length = linuxnet_sockaddr(target, port, &end);
    if (size > sizeof(zeros)) return -EMSGSIZE;
    // A send may report, and thereby clear, the error of an earlier probe, so retry.
    for (int attempt = 0; attempt < 8; attempt++) {
        if (sendto(socket, zeros, size, MSG_DONTWAIT, (struct sockaddr *)&end, length) >= 0) return 0;
        if (errno == EMSGSIZE || errno == EAGAIN || errno == ENETUNREACH || errno == EPERM) break;
    }
    return -errno;
}

int linuxnet_probe_report(int socket, linuxnet_report *report) {
    struct sockaddr_storage target;
    union {
        struct cmsghdr header;
        uint8_t room[512];
    } control;
    struct iovec nothing = {0};
    struct msghdr message = {
        .msg_name = &target,
        .msg_namelen = sizeof(target),
        .msg_iov = &nothing,
        .msg_iovlen = 1,
        .msg_control = &control,
        .msg_controllen = sizeof(control),
    };
    if (recvmsg(socket, &message, MSG_ERRQUEUE | MSG_DONTWAIT) < 0) return errno == EAGAIN || errno == EINTR ? 0 : -errno;
    memset(report, 0, sizeof(*report));
    linuxnet_from_sockaddr((struct sockaddr *)&target, &report->target, &report->port);
    for (struct cmsghdr *each = CMSG_FIRSTHDR(&message); each; each = CMSG_NXTHDR(&message, each)) {
        int isError = (each->cmsg_level == IPPROTO_IP && each->cmsg_type == IP_RECVERR)
            || (each->cmsg_level == IPPROTO_IPV6 && each->cmsg_type == IPV6_RECVERR);
        if (!isError) continue;
        struct sock_extended_err error;
        memcpy(&error, CMSG_DATA(each), sizeof(error));
        report->error = (int32_t)error.ee_errno;
        report->is_from_network = error.ee_origin == SO_EE_ORIGIN_ICMP || error.ee_origin == SO_EE_ORIGIN_ICMP6;
        report->type = error.ee_type;
        report->code = error.ee_code;
    }
    return 1;
}

int linuxnet_clock_open(void) {
    int descriptor = socket(AF_INET, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, IPPROTO_ICMP);
    return descriptor < 0 ? -errno : descriptor;
}

// ICMP Timestamp and Timestamp Reply (RFC 792).
struct clock_message {
    uint8_t type, code;
    uint16_t checksum, identifier, sequence;
    uint32_t originate, receive, transmit;
};

static uint16_t checksum(const void *bytes, size_t count) {
    uint32_t sum = 0;
    for (size_t place = 0; place + 1 < count; place += 2) {
        uint16_t word;
        memcpy(&word, (const uint8_t *)bytes + place, sizeof(word));
        sum += word;
    }
    while (sum >> 16) sum = (sum & 0xFFFF) + (sum >> 16);
    return (uint16_t)~sum;
}

int linuxnet_clock_ask(int socket, const linuxnet_address *target, uint16_t identifier) {
    struct sockaddr_storage end;
    socklen_t length = linuxnet_sockaddr(target, 0, &end);
    struct clock_message question = {.type = ICMP_TIMESTAMP, .identifier = htons(identifier)};
    question.checksum = checksum(&question, sizeof(question));
    return sendto(socket, &question, sizeof(question), MSG_DONTWAIT, (struct sockaddr *)&end, length) < 0 ? -errno : 0;
}

int linuxnet_clock_answer(int socket, uint16_t identifier, linuxnet_address *source, uint32_t *milliseconds) {
    uint8_t packet[128];
    struct sockaddr_storage end;
    for (;;) {
        socklen_t length = sizeof(end);
        ssize_t count = recvfrom(socket, packet, sizeof(packet), MSG_DONTWAIT, (struct sockaddr *)&end, &length);
        if (count < 0) return errno == EAGAIN || errno == EINTR ? 0 : -errno;
        // A raw socket gets every ICMP message of this host, with its IP header.
        size_t header = count > 0 ? (size_t)(packet[0] & 15) * 4 : 0;
        struct clock_message answer;
        if (header < 20 || (size_t)count < header + sizeof(answer)) continue;
        memcpy(&answer, packet + header, sizeof(answer));
        uint32_t transmit = ntohl(answer.transmit);
        // The highest bit marks a time that does not count from midnight.
        if (answer.type != ICMP_TIMESTAMPREPLY || ntohs(answer.identifier) != identifier || transmit >> 31) continue;
        linuxnet_from_sockaddr((struct sockaddr *)&end, source, NULL);
        *milliseconds = transmit;
        return 1;
    }
}
