/* An eventfd is used instead of uv_async_t, whose receiver spins while a sender is preempted. */
#include "broker/os/mailbox.h"

#include <pthread.h>
#include <sys/eventfd.h>
#include <unistd.h>

struct mailbox {
    uv_poll_t poll;
    int fd;
    void (*receive)(void *ctx, struct list *message);
    void *ctx;
    pthread_mutex_t lock; /* Guards `messages`. */
    struct list messages;
};

static void on_readable(uv_poll_t *poll, UNUSED int status, UNUSED int events)
{
    struct mailbox *mailbox = poll->data;
    eventfd_t count;
    int rc = eventfd_read(mailbox->fd, &count);
    ASSERT(rc == 0);
    struct list batch;
    list_init(&batch);
    pthread_mutex_lock(&mailbox->lock);
    list_splice(&batch, &mailbox->messages);
    pthread_mutex_unlock(&mailbox->lock);
    struct list *message;
    while ((message = list_pop(&batch)) != NULL) {
        mailbox->receive(mailbox->ctx, message);
    }
}

int mailbox_open(uv_loop_t *loop, void (*receive)(void *ctx, struct list *message), void *ctx,
                 struct mailbox **out)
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
    list_init(&mailbox->messages);
    uv_poll_start(&mailbox->poll, UV_READABLE, on_readable);
    *out = mailbox;
    return 0;
}

void mailbox_send(struct mailbox *mailbox, struct list *messages)
{
    if (list_empty(messages)) {
        return;
    }
    pthread_mutex_lock(&mailbox->lock);
    bool was_empty = list_empty(&mailbox->messages);
    list_splice(&mailbox->messages, messages);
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
    pthread_mutex_destroy(&mailbox->lock);
    mem_free(mailbox);
}

void mailbox_close(struct mailbox *mailbox)
{
    ASSERT(list_empty(&mailbox->messages));
    uv_close((uv_handle_t *)&mailbox->poll, on_closed);
}
