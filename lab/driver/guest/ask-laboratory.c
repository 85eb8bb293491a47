// Passes its name and its arguments to the laboratory, prints the answer, and exits with the status in the answer's first byte.
// Installed as `systemctl` too. It is written in C because the driver asks systemctl several times a second.
#define _GNU_SOURCE
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>

int main(int count, char **arguments) {
    struct sockaddr_un address = {AF_UNIX, "/run/laboratory.socket"};
    int connection = socket(AF_UNIX, SOCK_STREAM, 0);
    if (connect(connection, (struct sockaddr *)&address, sizeof address)) {
        perror(address.sun_path);
        return 1;
    }
    arguments[0] = basename(arguments[0]);
    for (int index = 0; index < count; index++) send(connection, arguments[index], strlen(arguments[index]) + 1, 0);
    shutdown(connection, SHUT_WR);
    FILE *answer = fdopen(connection, "r");
    int status = getc(answer);
    for (int byte; (byte = getc(answer)) != EOF;) putc(byte, status ? stderr : stdout);
    return status == EOF ? 1 : status;
}
