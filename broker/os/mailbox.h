/* A queue of messages from any thread to one libuv loop. Senders pass whole lists, and the loop is
 * woken only if the mailbox was empty, so a busy receiver costs its senders no system call. */
#pragma once

#include <uv.h>

#include "common/base/list.h"

struct mailbox;

/* `receive` is called on `loop` for each message, in order. Returns 0 or a libuv error code. */
int mailbox_open(uv_loop_t *loop, void (*receive)(void *ctx, struct list *message), void *ctx,
                 struct mailbox **out);
/* Moves all of `messages`, if there are any, into the mailbox. */
void mailbox_send(struct mailbox *mailbox, struct list *messages);
/* The mailbox must be empty and have no senders left. The next iteration of its loop frees it. */
void mailbox_close(struct mailbox *mailbox);
