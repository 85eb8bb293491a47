/*
 * bounce PORT NODE COUNT   sends COUNT messages of 100 bytes to NODE, each when the previous one has come back
 * bounce PORT              prints "flood bound", and returns each message to its sender
 */
#include "port.h"

#define SIZE 100

static void exchange(int cluster, int port, int node, int count)
{
    struct sockaddr_cl target = {.scl_family = AF_CLUSTER, .scl_port = port, .scl_nodeid = node};
    char text[SIZE] = "";

    while (count-- > 0)
        if (sendto(cluster, text, SIZE, 0, (struct sockaddr *)&target, sizeof target) < 0
            || read(cluster, text, SIZE) != SIZE)
            fail("round trip");
}

static void answer_forever(int cluster)
{
    char text[SIZE];

    printf("flood bound\n");
    for (;;) {
        struct sockaddr_cl sender;
        socklen_t length = sizeof sender;

        if (recvfrom(cluster, text, SIZE, 0, (struct sockaddr *)&sender, &length) != SIZE
            || sendto(cluster, text, SIZE, 0, (struct sockaddr *)&sender, sizeof sender) < 0)
            fail("answer");
    }
}

int main(int argc, char **argv)
{
    int port = atoi(argv[1]);

    if (argc > 2)
        exchange(bind_port(port), port, atoi(argv[2]), atoi(argv[3]));
    else
        answer_forever(bind_port(port));
    return 0;
}
