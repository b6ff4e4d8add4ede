/* A queue of messages from any thread to one libuv loop. Messages are values in an array that is
 * reused, so they need no allocation. The loop is woken only if the mailbox was empty. */
#pragma once

#include <uv.h>

#include "common/base/buf.h"

struct mailbox;

/* Receives `size` bytes of whole messages, in order. They are valid only during the call. */
typedef void mailbox_receive_fn(void *ctx, void *messages, size_t size);

/* `receive` is called on `loop`. Returns 0 or a libuv error code. */
int mailbox_open(uv_loop_t *loop, mailbox_receive_fn *receive, void *ctx, struct mailbox **out);
/* Moves all of `messages`, if there are any, into the mailbox. The caller still owns the emptied
 * array, and must free it eventually. */
void mailbox_send(struct mailbox *mailbox, struct bytes *messages);
/* The mailbox must be empty and have no senders left. The next iteration of its loop frees it. */
void mailbox_close(struct mailbox *mailbox);
