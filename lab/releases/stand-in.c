// Stands in for ssh and for the hooks. It sends its arguments and the hooks' variables to workstation.py, then joins its
// standard input and output to that connection. The last byte of the answer, after a zero byte, is the exit status.
// So that an archive can have zero bytes, 0xff stands for one. It is written in C because the tests start it a thousand times.
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

extern char **environ;

int main(int count, char **arguments) {
    struct sockaddr_un address = {AF_UNIX};
    snprintf(address.sun_path, sizeof address.sun_path, "%s", getenv("STAND_IN_SOCKET"));
    int connection = socket(AF_UNIX, SOCK_STREAM, 0);
    if (connect(connection, (struct sockaddr *)&address, sizeof address)) return 255;
    dprintf(connection, "%d%c", count, 0);
    for (int index = 0; index < count; index++) dprintf(connection, "%s%c", arguments[index], 0);
    for (char **variable = environ; *variable; variable++) {
        if (strstr(*variable, "RINGBRIDGE_") == *variable) dprintf(connection, "%s%c", *variable, 0);
    }
    dprintf(connection, "%c", 0);

    struct pollfd ends[] = {{STDIN_FILENO, POLLIN}, {connection, POLLIN}};
    static char buffer[1 << 16];
    while (poll(ends, 2, -1) > 0) {
        if (ends[1].revents) {
            ssize_t size = read(connection, buffer, sizeof buffer);
            if (size <= 0) break;
            char *end = memchr(buffer, 0, size);
            for (char *byte = buffer; byte < (end ? end : buffer + size); byte++) {
                if (*byte == '\xff') *byte = 0;
            }
            if (write(STDOUT_FILENO, buffer, end ? end - buffer : size) < 0) break;
            if (end && end + 1 < buffer + size) return end[1];
            if (end) return read(connection, buffer, 1) == 1 ? buffer[0] : 255;
        } else {
            ssize_t size = read(STDIN_FILENO, buffer, sizeof buffer);
            if (size > 0 && send(connection, buffer, size, MSG_NOSIGNAL) == size) continue;
            shutdown(connection, SHUT_WR);
            ends[0].fd = -1;
        }
    }
    return 255;
}
