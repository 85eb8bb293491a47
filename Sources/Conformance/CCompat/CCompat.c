#define _GNU_SOURCE
#include "CCompat.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <net/if.h>
#include <sched.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

enum { LONGEST_FRAME = 65600, CAPTURE_BUFFER = 64 << 20 };

static void close_keeping_errno(int descriptor)
{
    int saved = errno;

    if (descriptor >= 0)
        close(descriptor);
    errno = saved;
}

static int write_all(int file, const void *bytes, size_t count)
{
    ssize_t written = write(file, bytes, count);

    if (written >= 0 && (size_t)written < count)
        errno = ENOSPC;
    return written == (ssize_t)count ? 0 : -1;
}

int compat_socket(const char *path, int domain, int type)
{
    int own = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
    int other = own < 0 ? -1 : open(path, O_RDONLY | O_CLOEXEC);
    int result = -1;

    if (other >= 0 && setns(other, CLONE_NEWNET) == 0) {
        result = socket(domain, type | SOCK_CLOEXEC, 0);
        /* A thread that stayed there would start its later processes in the wrong network. */
        if (setns(own, CLONE_NEWNET) != 0)
            abort();
    }
    close_keeping_errno(own);
    close_keeping_errno(other);
    return result;
}

int compat_capture_open(const char *path, const char *interface, int file)
{
    const struct {
        uint32_t magic;
        uint16_t major, minor;
        uint32_t zone, accuracy, snap_length, link_type;
    } header = {0xa1b2c3d4, 2, 4, 0, 0, LONGEST_FRAME, 1};
    struct ifreq request = {0};
    int on = 1, size = CAPTURE_BUFFER;
    int capture = compat_socket(path, AF_PACKET, SOCK_RAW);

    snprintf(request.ifr_name, sizeof request.ifr_name, "%s", interface);
    if (capture >= 0 && ioctl(capture, SIOCGIFINDEX, &request) == 0) {
        struct sockaddr_ll address = {.sll_family = AF_PACKET, .sll_protocol = htons(ETH_P_ALL), .sll_ifindex = request.ifr_ifindex};
        struct packet_mreq membership = {.mr_ifindex = request.ifr_ifindex, .mr_type = PACKET_MR_PROMISC};

        /* A user namespace may not exceed rmem_max. Frames that the smaller buffer loses are reported. */
        if (setsockopt(capture, SOL_SOCKET, SO_RCVBUFFORCE, &size, sizeof size) != 0)
            setsockopt(capture, SOL_SOCKET, SO_RCVBUF, &size, sizeof size);
        if (setsockopt(capture, SOL_SOCKET, SO_TIMESTAMP, &on, sizeof on) == 0
            && setsockopt(capture, SOL_PACKET, PACKET_ADD_MEMBERSHIP, &membership, sizeof membership) == 0
            && bind(capture, (struct sockaddr *)&address, sizeof address) == 0 && write_all(file, &header, sizeof header) == 0)
            return capture;
    }
    close_keeping_errno(capture);
    return -1;
}

int compat_capture_drain(int capture, int file)
{
    struct {
        uint32_t seconds, microseconds, recorded, original;
        unsigned char bytes[LONGEST_FRAME];
    } record;
    struct tpacket_stats statistics;
    socklen_t length = sizeof statistics;

    /* Bounded, so that a flood cannot keep the caller from its deadline. */
    for (int frames = 0; frames < 100000; frames++) {
        _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(struct timeval))];
        struct iovec part = {record.bytes, sizeof record.bytes};
        struct msghdr message = {.msg_iov = &part, .msg_iovlen = 1, .msg_control = control, .msg_controllen = sizeof control};
        struct timeval time = {0};
        ssize_t count = recvmsg(capture, &message, MSG_DONTWAIT | MSG_TRUNC);

        if (count < 0 && errno != EAGAIN && errno != EINTR)
            return -1;
        if (count < 0)
            break;
        if (CMSG_FIRSTHDR(&message))
            memcpy(&time, CMSG_DATA(CMSG_FIRSTHDR(&message)), sizeof time);
        record.seconds = (uint32_t)time.tv_sec;
        record.microseconds = (uint32_t)time.tv_usec;
        record.original = (uint32_t)count;
        record.recorded = count < LONGEST_FRAME ? (uint32_t)count : LONGEST_FRAME;
        if (write_all(file, &record, 4 * sizeof(uint32_t) + record.recorded) != 0)
            return -1;
    }
    return getsockopt(capture, SOL_PACKET, PACKET_STATISTICS, &statistics, &length) == 0 ? (int)statistics.tp_drops : -1;
}
