/* A user-space Ethernet switch that injects faults between network namespaces. It replaces tc
 * netem, which some kernels lack, and can block traffic between a single pair of ports.
 *
 *   network_fault_injector [--offload] INTERFACE...
 *
 * Each interface is a port, numbered from 0. A line on stdin configures one direction of a link,
 * and is echoed on stdout once it is in effect:
 *
 *   FROM TO LOSS DELAY JITTER
 *
 * LOSS is a percentage. DELAY and JITTER (a random extra delay) are in milliseconds. Frames on a
 * link are never reordered. The switch learns MAC addresses from incoming frames, and exits when
 * stdin closes.
 *
 * With --offload, the interfaces may use segmentation and checksum offload. A frame then holds many
 * TCP segments, which are delayed or lost together. */
#include <arpa/inet.h>
#include <errno.h>
#include <linux/if_packet.h>
#include <linux/virtio_net.h>
#include <net/ethernet.h>
#include <net/if.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum { PORTS_MAX = 8, FRAME_BYTES = 128 << 10, QUEUE_FRAMES = 10000, BURST = 64 };

struct frame {
    STAILQ_ENTRY(frame) next;
    int64_t due_us;
    size_t size;
    unsigned char bytes[];
};

struct link {
    double loss;
    int64_t delay_us;
    int64_t jitter_us;
    int64_t last_us; /* Delivery time of the last queued frame. */
    int queued;
    STAILQ_HEAD(, frame) frames;
};

static int sockets[PORTS_MAX];
static unsigned char addresses[PORTS_MAX][ETH_ALEN];
static struct link links[PORTS_MAX][PORTS_MAX];
static int port_count;
static size_t offload_header_bytes; /* These precede the Ethernet header of each frame. */

static int64_t now_us(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

static double random_fraction(void)
{
    return (double)random() / ((double)RAND_MAX + 1);
}

static void fail(const char *what, const char *name)
{
    fprintf(stderr, "network_fault_injector: cannot %s interface %s: %s\n", what, name,
            strerror(errno));
    exit(1);
}

static int open_interface(const char *name)
{
    int fd = socket(AF_PACKET, SOCK_RAW | SOCK_NONBLOCK, htons(ETH_P_ALL));
    int yes = 1;
    int buffer_bytes = offload_header_bytes > 0 ? 64 << 20 : 4 << 20;
    if (fd < 0 || setsockopt(fd, SOL_PACKET, PACKET_IGNORE_OUTGOING, &yes, sizeof yes) != 0) {
        fail("open a packet socket for", name);
    }
    if (offload_header_bytes > 0 &&
        setsockopt(fd, SOL_PACKET, PACKET_VNET_HDR, &yes, sizeof yes) != 0) {
        fail("enable offload on", name);
    }
    setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &buffer_bytes, sizeof buffer_bytes);
    setsockopt(fd, SOL_SOCKET, SO_SNDBUFFORCE, &buffer_bytes, sizeof buffer_bytes);
    struct sockaddr_ll at = {.sll_family = AF_PACKET, .sll_protocol = htons(ETH_P_ALL)};
    at.sll_ifindex = (int)if_nametoindex(name);
    if (at.sll_ifindex == 0 || bind(fd, (struct sockaddr *)&at, sizeof at) != 0) {
        fail("bind to", name);
    }
    return fd;
}

static void deliver(int to, const unsigned char *bytes, size_t size)
{
    /* A full socket buffer drops the frame, as a real switch would. */
    if (send(sockets[to], bytes, size, 0) < 0 && errno != EAGAIN && errno != ENOBUFS &&
        errno != ENETDOWN) {
        fprintf(stderr, "network_fault_injector: cannot send %zu bytes to port %d: %s\n", size, to,
                strerror(errno));
    }
}

static void forward_frame(int from, int to, const unsigned char *bytes, size_t size)
{
    struct link *link = &links[from][to];
    if ((link->loss > 0 && random_fraction() * 100 < link->loss) || link->queued >= QUEUE_FRAMES) {
        return;
    }
    int64_t now = now_us();
    int64_t due_us = now + link->delay_us + (int64_t)(random_fraction() * (double)link->jitter_us);
    if (due_us < link->last_us) {
        due_us = link->last_us;
    }
    if (link->queued == 0 && due_us <= now) {
        deliver(to, bytes, size);
        return;
    }
    struct frame *frame = malloc(sizeof *frame + size);
    if (frame == NULL) {
        return;
    }
    frame->due_us = link->last_us = due_us;
    frame->size = size;
    memcpy(frame->bytes, bytes, size);
    STAILQ_INSERT_TAIL(&link->frames, frame, next);
    link->queued++;
}

static void route_frame(int from, const unsigned char *bytes, size_t size)
{
    const unsigned char *header = bytes + offload_header_bytes;
    memcpy(addresses[from], header + ETH_ALEN, ETH_ALEN);
    int to = 0;
    while (to < port_count && (header[0] & 1 || memcmp(addresses[to], header, ETH_ALEN) != 0)) {
        to++;
    }
    if (to < port_count) {
        if (to != from) {
            forward_frame(from, to, bytes, size);
        }
        return;
    }
    /* Flood broadcasts and frames for unknown MAC addresses to all other ports. */
    for (to = 0; to < port_count; to++) {
        if (to != from) {
            forward_frame(from, to, bytes, size);
        }
    }
}

static void receive(int from)
{
    static unsigned char bytes[FRAME_BYTES];
    for (int i = 0; i < BURST; i++) {
        ssize_t size = recv(sockets[from], bytes, sizeof bytes, 0);
        if (size < 0) {
            return;
        }
        if (size >= (ssize_t)(offload_header_bytes + sizeof(struct ether_header))) {
            route_frame(from, bytes, (size_t)size);
        }
    }
}

/* Delivers the frames that are due. Returns the next delivery time, or INT64_MAX if none. */
static int64_t send_due(void)
{
    int64_t next_us = INT64_MAX;
    int64_t now = now_us();
    for (int i = 0; i < port_count * port_count; i++) {
        struct link *link = &links[i / port_count][i % port_count];
        struct frame *frame;
        while ((frame = STAILQ_FIRST(&link->frames)) != NULL && frame->due_us <= now) {
            deliver(i % port_count, frame->bytes, frame->size);
            STAILQ_REMOVE_HEAD(&link->frames, next);
            link->queued--;
            free(frame);
        }
        if (frame != NULL && frame->due_us < next_us) {
            next_us = frame->due_us;
        }
    }
    return next_us;
}

static void apply_command(const char *line)
{
    int from, to;
    double loss, delay_ms, jitter_ms;
    if (sscanf(line, "%d %d %lf %lf %lf", &from, &to, &loss, &delay_ms, &jitter_ms) != 5 ||
        from < 0 || from >= port_count || to < 0 || to >= port_count) {
        fprintf(stderr, "network_fault_injector: expected FROM TO LOSS DELAY JITTER, got: %s\n",
                line);
        exit(2);
    }
    links[from][to].loss = loss;
    links[from][to].delay_us = (int64_t)(delay_ms * 1000);
    links[from][to].jitter_us = (int64_t)(jitter_ms * 1000);
    printf("%s\n", line);
    fflush(stdout);
}

/* Applies pending commands from stdin. Returns 0 at end of file. */
static int read_commands(void)
{
    static char text[4096];
    static size_t held;
    ssize_t size = read(STDIN_FILENO, text + held, sizeof text - 1 - held);
    if (size <= 0) {
        return 0;
    }
    held += (size_t)size;
    text[held] = '\0';
    char *line = text;
    for (char *end; (end = strchr(line, '\n')) != NULL; line = end + 1) {
        *end = '\0';
        apply_command(line);
    }
    held -= (size_t)(line - text);
    memmove(text, line, held);
    return 1;
}

int main(int argc, char **argv)
{
    if (argc > 1 && strcmp(argv[1], "--offload") == 0) {
        offload_header_bytes = sizeof(struct virtio_net_hdr);
        argc--;
        argv++;
    }
    if (argc < 2 || argc - 1 > PORTS_MAX) {
        fprintf(stderr,
                "usage: network_fault_injector [--offload] INTERFACE... (at most %d interfaces)\n",
                PORTS_MAX);
        return 2;
    }
    struct pollfd watched[PORTS_MAX + 1];
    port_count = argc - 1;
    for (int i = 0; i < port_count; i++) {
        sockets[i] = open_interface(argv[i + 1]);
        watched[i] = (struct pollfd){.fd = sockets[i], .events = POLLIN};
        for (int j = 0; j < port_count; j++) {
            STAILQ_INIT(&links[i][j].frames);
        }
    }
    watched[port_count] = (struct pollfd){.fd = STDIN_FILENO, .events = POLLIN};
    printf("ready\n");
    fflush(stdout);
    for (;;) {
        int64_t next_us = send_due();
        int64_t wait_us = next_us == INT64_MAX ? 60000000 : next_us - now_us();
        struct timespec wait = {.tv_sec = wait_us > 0 ? wait_us / 1000000 : 0,
                                .tv_nsec = wait_us > 0 ? wait_us % 1000000 * 1000 : 0};
        if (ppoll(watched, (nfds_t)port_count + 1, &wait, NULL) <= 0) {
            continue;
        }
        for (int i = 0; i < port_count; i++) {
            if (watched[i].revents) {
                receive(i);
            }
        }
        if (watched[port_count].revents && !read_commands()) {
            return 0;
        }
    }
}
