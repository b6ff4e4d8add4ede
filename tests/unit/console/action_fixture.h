/* Helpers for testing the console's admin actions: matching text in the confirmation dialog, a
 * temporary state directory and a fake admin client. */
#pragma once

#include "console/client/admin_client.h"
#include "console/core/engine/admin_request.h"
#include "console/core/ui/action_panel.h"

/* Timestamps of the steps of a test, in chronological order. */
enum {
    BEFORE_MS = 1000,
    CONFIRMED_MS = 2000,
    AFTER_MS = 3000,
    RESPONSE_MS = 4000,
    LATER_MS = 5000
};

/* Returns the state of the panel that shows `a`. There is one panel, which follows the latest
 * preview that it is asked about. */
struct action_panel *panel_of(struct action *a);
/* These call the corresponding functions of action_panel.h on that panel. */
void action_mark_drawn(struct action *a, bool whole, int rows);
bool action_handle_key(struct action *a, int key, int64_t now_ms);
bool action_is_open(struct action *a);
bool ends_in_background(struct action *a); /* Calls action_panel_update(). */
/* Returns true if the action's confirmation dialog displays the text `what`. */
bool panel_contains(struct action *a, const char *what);

/* These parse `arguments`, which are separated by spaces. The second requires them to be valid. */
enum err parse_arguments(struct action_spec *spec, const struct action_ops *ops,
                         const char *arguments, struct err_text *why);
struct action_spec spec_of(const struct action_ops *ops, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* A temporary directory that serves as XDG_STATE_HOME. */
extern char state_dir[64];
void state_dir_create(void);
int state_dir_remove(void); /* Returns 0 on success, like a cmocka teardown. */

/* The last request passed to the fake admin client. */
extern struct client_request sent;
extern struct cluster_target sent_to;
extern int sent_count;
/* Returns the request that was sent `age` requests before the latest one, of the last four. */
struct client_request sent_before(int age);

/* The last result passed to save_response(), whose `ctx` argument must be &last_response. */
extern struct action_response last_response;
extern char last_message[100];
void save_response(void *ctx, const struct action_response *reply);

/* Sends the elections or the reassignments of `batch`. */
void send_partition_batch(struct admin_request *r, struct admin_client *client,
                          const struct action_plan *plan, struct action_batch batch,
                          admin_request_done_fn *done, void *ctx);
