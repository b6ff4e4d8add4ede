/* The floor of the benchmark suite: a program that receives, checksums and writes record batches,
 * and does as little else as the clients permit. It has no index files, validation or recovery.
 *
 *   bench_floor DIRECTORY PORT PARTITIONS sync|nosync [FOLLOWER_PORT...]
 *
 * Each connection has a blocking thread. The requests that one read returns are passed on to the
 * followers, which are copies of this program, and then written and synced together. Every topic
 * name means the same topic, and only one client may run at a time. Any error aborts the program.
 *
 * With `nosync`, batches are appended to one file per partition. With `sync`, they cannot be
 * fetched: a round is one O_DIRECT | O_DSYNC overwrite in a file that was written in advance. A
 * client that sends one request per partition must then write to all partitions in each round.
 */
#include <fcntl.h>
#include <limits.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/wire/batch.h"
#include "common/wire/kafka_error.h"

enum {
    PRODUCE = 0,
    FETCH = 1,
    METADATA = 3,
    FIND_COORDINATOR = 10,
    API_VERSIONS = 18,
    INIT_PRODUCER_ID = 22
};
enum {
    PARTITIONS_MAX = 100,
    BLOCK_BYTES = 4096,
    JOURNAL_BYTES = 8 << 20,
    FOLLOWERS_MAX = 2,
    FIRST_READ_BYTES = 256 << 10,
    INPUT_BYTES = 4 << 20
};

struct position {
    int64_t offset, byte;
};

struct partition {
    int fd;
    struct position end;
    int64_t allocated_bytes;
    struct position *batch_ends;
    size_t batch_count, batch_capacity;
};

struct connection {
    int fd;
    struct wire_out out;
    bool sends_whole_rounds; /* The Java producer puts all partitions into one request. */
    int round_batches;
    size_t round_bytes;              /* In server.round. */
    struct iovec unwritten[IOV_MAX]; /* Batches of unwritten_partition. */
    int unwritten_count;
    struct partition *unwritten_partition;
    uint8_t input[INPUT_BYTES];
};

static struct {
    int port, partition_count, follower_count;
    bool syncs;
    int journal_fd;
    size_t journal_position;
    _Alignas(BLOCK_BYTES) uint8_t round[JOURNAL_BYTES];
    struct partition partitions[PARTITIONS_MAX];
    int followers[FOLLOWERS_MAX];
} server;

static void require(bool ok)
{
    if (!ok) {
        perror("bench_floor");
        abort();
    }
}

static void put_api_versions(struct connection *c, int16_t version)
{
    /* librdkafka enables a feature only if the range includes the version that introduced it. It
     * takes FindCoordinator as the sign of lz4 support. */
    static const int16_t max_versions[][2] = {{PRODUCE, 3},      {FETCH, 4},
                                              {METADATA, 1},     {FIND_COORDINATOR, 0},
                                              {API_VERSIONS, 3}, {INIT_PRODUCER_ID, 0}};
    size_t count = sizeof max_versions / sizeof *max_versions;
    if (version > 3) { /* The client then retries with the version in this response (KIP-511). */
        wire_put_i16(&c->out, KAFKA_UNSUPPORTED_VERSION);
        wire_put_i32(&c->out, 1);
        wire_put_i16(&c->out, API_VERSIONS);
        wire_put_i16(&c->out, 0);
        wire_put_i16(&c->out, 3);
        return;
    }
    ASSERT(version == 3);
    wire_put_i16(&c->out, 0);
    wire_put_uvarint(&c->out, count + 1);
    for (size_t i = 0; i < count; i++) {
        wire_put_i16(&c->out, max_versions[i][0]);
        wire_put_i16(&c->out, 0);
        wire_put_i16(&c->out, max_versions[i][1]);
        wire_put_i8(&c->out, 0); /* tagged fields */
    }
    wire_put_i32(&c->out, 0); /* throttle time */
    wire_put_i8(&c->out, 0);
}

static void echo_string(struct connection *c, struct wire_in *in)
{
    int16_t size = wire_get_i16(in);
    wire_put_i16(&c->out, size);
    wire_put_raw(&c->out, wire_get_raw(in, (size_t)size), (size_t)size);
}

static int32_t echo_i32(struct connection *c, struct wire_in *in)
{
    int32_t value = wire_get_i32(in);
    wire_put_i32(&c->out, value);
    return value;
}

static void put_metadata(struct connection *c, struct wire_in *in)
{
    enum { NODE_ID = 1 };
    wire_put_i32(&c->out, 1);
    wire_put_i32(&c->out, NODE_ID);
    wire_put_i16(&c->out, 9);
    wire_put_raw(&c->out, "127.0.0.1", 9);
    wire_put_i32(&c->out, server.port);
    wire_put_i16(&c->out, -1);      /* rack */
    wire_put_i32(&c->out, NODE_ID); /* controller */
    for (int32_t topics = echo_i32(c, in); topics > 0; topics--) {
        wire_put_i16(&c->out, 0);
        echo_string(c, in);
        wire_put_i8(&c->out, 0); /* internal */
        wire_put_i32(&c->out, server.partition_count);
        for (int i = 0; i < server.partition_count; i++) {
            wire_put_i16(&c->out, 0);
            wire_put_i32(&c->out, i);
            wire_put_i32(&c->out, NODE_ID);
            wire_put_i64(&c->out, 0); /* empty replica and ISR lists */
        }
    }
}

/* Copies the only topic of a request to the response, and returns its number of partitions. */
static int32_t echo_topic(struct connection *c, struct wire_in *in)
{
    int32_t topics = echo_i32(c, in);
    ASSERT(topics == 1);
    echo_string(c, in);
    return echo_i32(c, in);
}

/* Copies a partition's index to the response, and adds the error code. */
static struct partition *echo_partition(struct connection *c, struct wire_in *in)
{
    int32_t index = echo_i32(c, in);
    ASSERT(index >= 0 && index < server.partition_count);
    wire_put_i16(&c->out, 0);
    return &server.partitions[index];
}

/* Gathers writes and preallocates large files, as the broker does. */
static void write_batches(struct connection *c)
{
    enum { STEP_BYTES = 16 << 20 };
    struct partition *p = c->unwritten_partition;
    if (c->unwritten_count == 0) {
        return;
    }
    if (p->end.byte > STEP_BYTES && p->end.byte > p->allocated_bytes) {
        (void)fallocate(p->fd, FALLOC_FL_KEEP_SIZE, p->end.byte, STEP_BYTES);
        p->allocated_bytes = p->end.byte + STEP_BYTES;
    }
    ssize_t size = 0;
    for (int i = 0; i < c->unwritten_count; i++) {
        size += (ssize_t)c->unwritten[i].iov_len;
    }
    require(writev(p->fd, c->unwritten, c->unwritten_count) == size);
    c->unwritten_count = 0;
}

static void append_batch(struct connection *c, struct wire_in *in)
{
    struct partition *p = echo_partition(c, in);
    int32_t size = wire_get_i32(in);
    uint8_t *data = c->input + ((const uint8_t *)wire_get_raw(in, (size_t)size) - c->input);
    struct batch batch;
    require(batch_parse(data, (size_t)size, &batch, NULL) == ERR_NONE &&
            batch_crc_ok(data, &batch));
    batch_set_base_offset(data, p->end.offset);
    if (server.syncs) {
        ASSERT(c->round_bytes + (size_t)size <= JOURNAL_BYTES);
        memcpy(server.round + c->round_bytes, data, (size_t)size);
        c->round_bytes += (size_t)size;
        c->round_batches++;
    } else {
        if (p != c->unwritten_partition || c->unwritten_count == IOV_MAX) {
            write_batches(c);
        }
        c->unwritten_partition = p;
        c->unwritten[c->unwritten_count++] = (struct iovec){data, (size_t)size};
    }
    wire_put_i64(&c->out, p->end.offset);
    wire_put_i64(&c->out, -1); /* log append time */
    p->end.offset += batch.records_count;
    p->end.byte += size;
    *MEM_PUSH(p->batch_ends, p->batch_count, p->batch_capacity) = p->end;
}

static void handle_produce(struct connection *c, struct wire_in *in)
{
    wire_get_raw(in, 8); /* null transactional id, acks and timeout */
    for (int32_t partitions = echo_topic(c, in); partitions > 0; partitions--) {
        append_batch(c, in);
    }
    wire_put_i32(&c->out, 0); /* throttle time */
}

static void put_producer_id(struct connection *c)
{
    wire_put_i32(&c->out, 0); /* throttle time */
    wire_put_i16(&c->out, 0);
    wire_put_i64(&c->out, 1);
    wire_put_i16(&c->out, 0); /* epoch */
}

/* Sends the response itself. A fetch at the end of the partition gets no response. */
static void handle_fetch(struct connection *c, struct wire_in *in)
{
    wire_get_raw(in, 17); /* replica id, wait time, size limits and isolation level */
    wire_put_i32(&c->out, 0);
    int32_t partitions = echo_topic(c, in);
    ASSERT(partitions == 1 && !server.syncs);
    const struct partition *p = echo_partition(c, in);
    int64_t offset = wire_get_i64(in);
    int32_t max_bytes = wire_get_i32(in);
    off_t from = 0, to = 0;
    for (size_t i = 0; i < p->batch_count && p->batch_ends[i].byte - from <= max_bytes; i++) {
        to = p->batch_ends[i].byte;
        from = p->batch_ends[i].offset <= offset ? to : from;
    }
    wire_put_i64(&c->out, p->end.offset); /* high watermark */
    wire_put_i64(&c->out, p->end.offset); /* last stable offset */
    wire_put_i32(&c->out, 0);             /* aborted transactions */
    wire_put_i32(&c->out, (int32_t)(to - from));
    wire_patch_i32(&c->out, 0, (int32_t)(c->out.bytes.size - 4) + (int32_t)(to - from));
    require(from == to || send(c->fd, c->out.bytes.data, c->out.bytes.size, MSG_MORE) > 0);
    while (from < to) {
        require(sendfile(c->fd, p->fd, &from, (size_t)(to - from)) > 0);
    }
    c->out.bytes.size = 0;
}

static void handle_request(struct connection *c, struct wire_in in)
{
    struct wire_request_header header;
    require(wire_get_request_header(&in, &header) == ERR_NONE);
    size_t start = c->out.bytes.size;
    wire_put_i32(&c->out, 0);
    wire_put_i32(&c->out, header.correlation_id);
    if (header.api_key == FETCH) {
        require(write(c->fd, c->out.bytes.data, start) == (ssize_t)start);
        memmove(c->out.bytes.data, c->out.bytes.data + start, c->out.bytes.size -= start);
        handle_fetch(c, &in);
        return;
    }
    if (header.api_key == PRODUCE) {
        handle_produce(c, &in);
    } else if (header.api_key == METADATA) {
        put_metadata(c, &in);
    } else if (header.api_key == INIT_PRODUCER_ID) {
        put_producer_id(c);
    } else {
        ASSERT(header.api_key == API_VERSIONS);
        c->sends_whole_rounds |= header.api_version > 3;
        put_api_versions(c, header.api_version);
    }
    wire_patch_i32(&c->out, start, (int32_t)(c->out.bytes.size - start - 4));
}

/* Reads until c->input holds `end` bytes, of which it has *size already. */
static bool receive_up_to(struct connection *c, ssize_t *size, ssize_t end)
{
    ASSERT(end <= INPUT_BYTES);
    if (*size < end) {
        *size += recv(c->fd, c->input + *size, (size_t)(end - *size), MSG_WAITALL);
    }
    return *size >= end;
}

/* Reads whole frames and returns their total size, or 0 or less if the connection has ended. */
static ssize_t receive_frames(struct connection *c)
{
    ssize_t size = recv(c->fd, c->input, FIRST_READ_BYTES, 0);
    for (ssize_t at = 0; at < size;) {
        if (!receive_up_to(c, &size, at + 4)) {
            return 0;
        }
        struct wire_in prefix = wire_in_of(c->input + at, 4);
        at += 4 + wire_get_i32(&prefix);
        if (!receive_up_to(c, &size, at)) {
            return 0;
        }
    }
    return size;
}

static void write_journal(size_t size)
{
    size = (size + BLOCK_BYTES - 1) / BLOCK_BYTES * BLOCK_BYTES;
    if (server.journal_position + size > JOURNAL_BYTES) {
        server.journal_position = 0;
    }
    require(pwrite(server.journal_fd, server.round, size, (off_t)server.journal_position) ==
            (ssize_t)size);
    server.journal_position += size;
}

static void *serve_connection(void *ctx)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    struct connection *c = ctx;
    ssize_t size;
    while ((size = receive_frames(c)) > 0) {
        pthread_mutex_lock(&lock);
        for (int i = 0; i < server.follower_count; i++) {
            require(write(server.followers[i], c->input, (size_t)size) == size);
        }
        for (struct wire_in in = wire_in_of(c->input, (size_t)size); in.at < in.end;) {
            size_t frame_bytes = wire_get_u32(&in);
            handle_request(c, wire_in_of(wire_get_raw(&in, frame_bytes), frame_bytes));
        }
        write_batches(c);
        /* librdkafka sends one request per partition, so one sync can cover a whole round. */
        bool needs_sync = c->round_batches > 0;
        if (needs_sync && !c->sends_whole_rounds && c->round_batches < server.partition_count) {
            ASSERT(server.follower_count == 0);
            pthread_mutex_unlock(&lock);
            continue;
        }
        if (needs_sync) {
            write_journal(c->round_bytes);
        }
        /* A follower's responses have the same size as the leader's. */
        for (int i = 0; i < server.follower_count; i++) {
            require(recv(server.followers[i], c->input, c->out.bytes.size, MSG_WAITALL) > 0);
        }
        pthread_mutex_unlock(&lock);
        if (c->out.bytes.size > 0) {
            send(c->fd, c->out.bytes.data, c->out.bytes.size, MSG_NOSIGNAL);
        }
        c->out.bytes.size = c->round_bytes = 0;
        c->round_batches = 0;
    }
    close(c->fd);
    wire_out_free(&c->out);
    mem_free(c);
    return NULL;
}

static int open_socket(const char *port, bool listens)
{
    int fd = socket(AF_INET, SOCK_STREAM, 0), on = 1;
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_port = htons((uint16_t)strtol(port, NULL, 10)),
                                  .sin_addr = {htonl(INADDR_LOOPBACK)}};
    require(fd >= 0 && setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) == 0);
    require((listens ? bind : connect)(fd, (struct sockaddr *)&address, sizeof address) == 0);
    require(!listens || listen(fd, 16) == 0);
    return fd;
}

int main(int argc, char **argv)
{
    ASSERT(argc >= 5 && argc <= 5 + FOLLOWERS_MAX);
    require(chdir(argv[1]) == 0);
    server.port = (int)strtol(argv[2], NULL, 10);
    server.partition_count = (int)strtol(argv[3], NULL, 10);
    server.syncs = strcmp(argv[4], "sync") == 0;
    ASSERT(server.partition_count <= PARTITIONS_MAX);
    if (server.syncs) {
        server.journal_fd = open(argv[2], O_WRONLY | O_CREAT | O_EXCL | O_DIRECT | O_DSYNC, 0600);
        require(server.journal_fd >= 0);
        write_journal(JOURNAL_BYTES);
    }
    for (int i = 0; !server.syncs && i < server.partition_count; i++) {
        char name[32];
        snprintf(name, sizeof name, "%d-%d", server.port, i);
        server.partitions[i].fd = open(name, O_RDWR | O_CREAT | O_EXCL, 0600);
        require(server.partitions[i].fd >= 0);
    }
    for (int i = 5; i < argc; i++) {
        server.followers[server.follower_count++] = open_socket(argv[i], false);
    }
    int listener = open_socket(argv[2], true);
    fclose(stdout); /* The parent process waits for this. */
    for (;;) {
        struct connection *c = mem_zalloc(sizeof *c);
        pthread_t thread;
        c->fd = accept(listener, NULL, NULL);
        require(c->fd >= 0);
        require(pthread_create(&thread, NULL, serve_connection, c) == 0);
        pthread_detach(thread);
    }
}
