/* A model of a cloud block device, held in memory and mounted on a regular file with FUSE. A loop
 * device with direct I/O turns that file into a disk for a real file system.
 *
 *   bench_device_model FILE BYTES
 *
 * A request first waits until the limits on requests and bytes admit it, and then takes a fixed
 * time. Any number of requests overlap. The device has no volatile cache, so a flush is free.
 *
 * The line "LATENCY_MS REQUESTS_PER_S MB_PER_S" on stdin sets the limits. Every line, also an empty
 * one, is answered with the counts so far as JSON. The program exits when stdin closes. */
#define FUSE_USE_VERSION 35
#include <fuse_lowlevel.h>
#include <math.h>
#include <signal.h>
#include <sys/mman.h>

#include "common/base/list.h"
#include "tests/bench/cloud/system_calls.h"

enum { QUEUE_DEPTH = 1024, ATTRIBUTE_LIFETIME_S = 86400 };
static const double BURST_S = 0.05; /* Unused budget is kept for this long. */

struct rate_limit {
    double per_s;
    double spent_until_s;
};

struct device_request {
    struct list node;
    fuse_req_t handle;
    double due_s;
    size_t size;
    const char *read_from; /* NULL for a write */
};

struct device {
    char *data;
    off_t size;
    double latency_s;
    struct rate_limit requests, bytes;
    struct list in_flight; /* of struct device_request, oldest first */
    long reads, writes;
    size_t written_bytes;
};

/* Returns the time at which the limit admits `amount`. */
static double charge(struct rate_limit *limit, double amount)
{
    double now = now_s();
    limit->spent_until_s = MAX(limit->spent_until_s, now - BURST_S) + amount / limit->per_s;
    return MAX(limit->spent_until_s, now);
}

static void start_request(struct device *device, fuse_req_t handle, size_t size,
                          const char *read_from)
{
    double request_admitted_s = charge(&device->requests, 1);
    double bytes_admitted_s = charge(&device->bytes, (double)size);
    double due_s = MAX(request_admitted_s, bytes_admitted_s) + device->latency_s;
    struct device_request *request = MEM_NEW(struct device_request, .handle = handle,
                                             .due_s = due_s, .size = size, .read_from = read_from);
    list_push(&device->in_flight, &request->node);
}

/* Returns the time of the next completion. */
static double complete_due_requests(struct device *device)
{
    LIST_FOREACH_ENTRY(request, &device->in_flight, struct device_request, node) {
        if (request->due_s > now_s()) {
            return request->due_s;
        }
        if (request->read_from != NULL) {
            fuse_reply_buf(request->handle, request->read_from, request->size);
        } else {
            fuse_reply_write(request->handle, request->size);
        }
        list_remove(&request->node);
        mem_free(request);
    }
    return INFINITY;
}

static void on_init(void *ctx, struct fuse_conn_info *connection)
{
    (void)ctx;
    connection->max_background = QUEUE_DEPTH;
    connection->congestion_threshold = QUEUE_DEPTH;
}

static void on_getattr(fuse_req_t handle, fuse_ino_t inode, struct fuse_file_info *file)
{
    (void)file;
    const struct device *device = fuse_req_userdata(handle);
    struct stat attributes = {
        .st_ino = inode, .st_mode = S_IFREG | 0600, .st_nlink = 1, .st_size = device->size};
    fuse_reply_attr(handle, &attributes, ATTRIBUTE_LIFETIME_S);
}

static void on_open(fuse_req_t handle, fuse_ino_t inode, struct fuse_file_info *file)
{
    (void)inode;
    file->direct_io = 1;
    fuse_reply_open(handle, file);
}

static void on_read(fuse_req_t handle, fuse_ino_t inode, size_t size, off_t at,
                    struct fuse_file_info *file)
{
    (void)inode;
    (void)file;
    struct device *device = fuse_req_userdata(handle);
    if ((off_t)size > device->size - at) {
        fuse_reply_err(handle, EINVAL);
        return;
    }
    device->reads++;
    start_request(device, handle, size, device->data + at);
}

static void on_write(fuse_req_t handle, fuse_ino_t inode, const char *data, size_t size, off_t at,
                     struct fuse_file_info *file)
{
    (void)inode;
    (void)file;
    struct device *device = fuse_req_userdata(handle);
    if ((off_t)size > device->size - at) {
        fuse_reply_err(handle, ENOSPC);
        return;
    }
    device->writes++;
    device->written_bytes += size;
    start_request(device, handle, size, NULL);
    memcpy(device->data + at, data, size);
}

/* Returns false at the end of stdin. */
static bool read_command(struct device *device)
{
    char line[128];
    double latency_ms, requests_per_s, mb_per_s;
    if (fgets(line, sizeof line, stdin) == NULL) {
        return false;
    }
    if (sscanf(line, "%lf %lf %lf", &latency_ms, &requests_per_s, &mb_per_s) == 3) {
        device->latency_s = latency_ms / 1e3;
        device->requests.per_s = requests_per_s;
        device->bytes.per_s = mb_per_s * 1e6;
    } else if (line[0] != '\n') {
        errx(2, "expected LATENCY_MS REQUESTS_PER_S MB_PER_S, got: %s", line);
    }
    printf("{\"reads\": %ld, \"writes\": %ld, \"written_bytes\": %zu}\n", device->reads,
           device->writes, device->written_bytes);
    return true;
}

static void serve(struct device *device, struct fuse_session *session)
{
    struct pollfd watched[] = {{.fd = STDIN_FILENO, .events = POLLIN},
                               {.fd = fuse_session_fd(session), .events = POLLIN}};
    struct fuse_buf message = {0};
    while (!fuse_session_exited(session) && (watched[0].revents == 0 || read_command(device))) {
        wait_for_events(watched, 2, complete_due_requests(device));
        if (watched[1].revents != 0 && fuse_session_receive_buf(session, &message) > 0) {
            fuse_session_process_buf(session, &message);
        }
    }
    free(message.mem);
}

int main(int argc, char **argv)
{
    static const struct fuse_lowlevel_ops operations = {.init = on_init,
                                                        .getattr = on_getattr,
                                                        .open = on_open,
                                                        .read = on_read,
                                                        .write = on_write};
    if (argc != 3) {
        errx(2, "usage: bench_device_model FILE BYTES");
    }
    struct device device = {
        .size = atoll(argv[2]), .requests.per_s = INFINITY, .bytes.per_s = INFINITY};
    list_init(&device.in_flight);
    device.data = mmap(NULL, (size_t)device.size, PROT_READ | PROT_WRITE,
                       MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (device.data == MAP_FAILED) {
        err(1, "cannot map %s bytes", argv[2]);
    }
    char option[] = "-oallow_other";
    char *words[] = {argv[0], option, NULL};
    struct fuse_args args = FUSE_ARGS_INIT(2, words);
    struct fuse_session *session = fuse_session_new(&args, &operations, sizeof operations, &device);
    if (session == NULL || fuse_session_mount(session, argv[1]) != 0) {
        errx(1, "cannot mount the device on %s; this needs root and /dev/fuse", argv[1]);
    }
    /* An interrupted benchmark still needs the device to unmount its file system. */
    signal(SIGINT, SIG_IGN);
    signal(SIGTERM, SIG_IGN);
    setlinebuf(stdout);
    serve(&device, session);
    fuse_session_unmount(session);
    fuse_session_destroy(session);
    fuse_opt_free_args(&args);
    return 0;
}
