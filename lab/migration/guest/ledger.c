// The service: ledger PORT DISK_ADDRESS
// It stores each number that arrives on its UDP port in the next block of a disk, and then acknowledges the number.
// Like a local file system, it looks for the first free block only once, so two instances overwrite each other's data.
// While idle, it reports to the disk five times a second, so an instance shows even if no client reaches it.
#include <arpa/inet.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/utsname.h>
#include <unistd.h>

enum { IDLE_MILLISECONDS = 200, DISK_MILLISECONDS = 2000 };

static int is_readable(int descriptor, int milliseconds) {
    return poll(&(struct pollfd){descriptor, POLLIN, 0}, 1, milliseconds) > 0;
}

// Returns the disk's answer, or -1 if there is none.
static long ask(int disk, const char *operation, long block, long value) {
    static long tag;
    struct utsname host;
    char text[200];
    uname(&host);
    int size = sprintf(text, "%ld %s %d %s %ld %ld", ++tag, host.nodename, getpid(), operation, block, value);
    send(disk, text, size, 0);
    while (is_readable(disk, DISK_MILLISECONDS) && (size = recv(disk, text, sizeof text - 1, 0)) > 0) {
        char *answer;
        text[size] = 0;
        if (strtol(text, &answer, 10) == tag) return atol(answer);
    }
    return -1;
}

int main(int count, char **arguments) {
    if (count != 3) return 2;
    struct sockaddr_in local = {AF_INET, htons(atoi(arguments[1]))};
    struct sockaddr_in remote = {AF_INET, local.sin_port, {inet_addr(arguments[2])}};
    int clients = socket(AF_INET, SOCK_DGRAM, 0);
    int disk = socket(AF_INET, SOCK_DGRAM, 0);
    if (bind(clients, (void *)&local, sizeof local) || connect(disk, (void *)&remote, sizeof remote)) {
        perror("ledger");
        return 1;
    }
    long block;
    while ((block = ask(disk, "open", 0, 0)) < 0) poll(NULL, 0, IDLE_MILLISECONDS);
    for (;;) {
        while (!is_readable(clients, IDLE_MILLISECONDS)) ask(disk, "idle", 0, 0);
        char text[20] = "";
        socklen_t length = sizeof remote;
        int size = recvfrom(clients, text, sizeof text - 1, 0, (void *)&remote, &length);
        if (size > 0 && ask(disk, "write", block++, atol(text)) >= 0) {
            sendto(clients, text, size, 0, (void *)&remote, length);
        }
    }
}
