/* An eventfd is used instead of uv_async_t, whose receiver spins while a sender is preempted. */
#include "broker/os/mailbox.h"

#include <pthread.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "common/base/prelude.h"

enum { IDLE_ARRAY_MAX_BYTES = 64 << 10 };

struct mailbox {
    uv_poll_t poll;
    int fd;
    mailbox_receive_fn *receive;
    void *ctx;
    struct bytes received;
    pthread_mutex_t lock; /* Guards `messages`. */
    struct bytes messages;
};

static void clear_messages(struct bytes *messages)
{
    messages->size = 0;
    if (messages->capacity > IDLE_ARRAY_MAX_BYTES) {
        bytes_free(messages);
    }
}

static void move_messages(struct bytes *to, struct bytes *from)
{
    if (to->size > 0) {
        bytes_append(to, from->data, from->size);
        clear_messages(from);
        return;
    }
    struct bytes empty = *to;
    *to = *from;
    *from = empty;
}

static void on_readable(uv_poll_t *poll, UNUSED int status, UNUSED int events)
{
    struct mailbox *mailbox = poll->data;
    eventfd_t count;
    int rc = eventfd_read(mailbox->fd, &count);
    ASSERT(rc == 0);
    pthread_mutex_lock(&mailbox->lock);
    move_messages(&mailbox->received, &mailbox->messages);
    pthread_mutex_unlock(&mailbox->lock);
    mailbox->receive(mailbox->ctx, mailbox->received.data, mailbox->received.size);
    clear_messages(&mailbox->received);
}

int mailbox_open(uv_loop_t *loop, mailbox_receive_fn *receive, void *ctx, struct mailbox **out)
{
    int fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (fd < 0) {
        return -errno;
    }
    struct mailbox *mailbox = mem_alloc(sizeof *mailbox);
    *mailbox = (struct mailbox){.poll.data = mailbox, .fd = fd, .receive = receive, .ctx = ctx};
    int rc = uv_poll_init(loop, &mailbox->poll, fd);
    if (rc != 0) {
        close(fd);
        mem_free(mailbox);
        return rc;
    }
    pthread_mutex_init(&mailbox->lock, NULL);
    uv_poll_start(&mailbox->poll, UV_READABLE, on_readable);
    *out = mailbox;
    return 0;
}

void mailbox_send(struct mailbox *mailbox, struct bytes *messages)
{
    if (messages->size == 0) {
        return;
    }
    pthread_mutex_lock(&mailbox->lock);
    bool was_empty = mailbox->messages.size == 0;
    move_messages(&mailbox->messages, messages);
    pthread_mutex_unlock(&mailbox->lock);
    if (was_empty) {
        int rc = eventfd_write(mailbox->fd, 1);
        ASSERT(rc == 0);
    }
}

static void on_closed(uv_handle_t *handle)
{
    struct mailbox *mailbox = handle->data;
    close(mailbox->fd);
    bytes_free(&mailbox->messages);
    bytes_free(&mailbox->received);
    pthread_mutex_destroy(&mailbox->lock);
    mem_free(mailbox);
}

void mailbox_close(struct mailbox *mailbox)
{
    ASSERT(mailbox->messages.size == 0);
    uv_close((uv_handle_t *)&mailbox->poll, on_closed);
}
