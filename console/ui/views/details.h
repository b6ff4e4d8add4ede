/* The parts of the views that other views and the detail pane use too. */
#pragma once

#include "console/term/panel.h"
#include "console/ui/views/view.h"

/* The details of one broker, for the pane below the brokers view. */
/* Returns the rows that broker_detail_draw() needs, including its frame. */
int broker_detail_rows(const struct model_broker *b, bool boxed);
void broker_detail_draw(const struct model *m, const struct model_broker *b, struct screen *s,
                        struct area area, bool boxed);

/* What the views of clients and of one partition share with the detail pane. */
/* Draws the keys and the replicas of VIEW_PARTITION at the bottom of `body`. Returns the number of
 * rows used. */
int partition_draw_details(const struct view *v, struct screen *s, struct area body);

/* What the views of one group share. */
enum { GROUP_DETAIL_PARTS = 1u << MODEL_CLUSTER | 1u << MODEL_GROUPS | 1u << MODEL_MEMBERS };

/* Returns the group that is open in `v` or selected in the list of groups, or NULL. */
const struct model_group *group_detail_selected(const struct view *v);
/* A `head` operation: the group's state, and its most serious problem. */
void group_detail_head(const struct view *v, struct view_head *h);
/* Shows the member's client id, and whether a rebalance waits for it. */
void group_detail_client(struct cell *c, const struct model_group *g,
                         const struct model_member *member);
/* Gives the view the columns for its group's type. Call it from load(). */
void group_detail_set_columns(struct view *v, const struct column *of_type, int count);

/* Lays out one record as lines of text, for the record views and the detail pane. */
enum { MESSAGE_LINE_CELLS = 78 };

struct message_lines {
    size_t limit; /* The caller sets the maximum number of lines. */
    size_t count;
    size_t capacity;
    struct message_line {
        char text[MESSAGE_LINE_CELLS * 4 + 1];
        enum style style;
    } * items; /* The caller releases this with mem_free(). */
};

/* Appends the projection, key, headers and value. The lines say so if anything is left out. */
void message_lines_add(struct message_lines *lines, const struct message *m,
                       enum record_format format);
/* Appends the offset, time, compression and transaction status. */
void message_describe(const struct message *m, char out[TEXT_MAX]);

/* Describes a partition's replicas in words, for the partition list and its detail pane. */
/* Describes the follower that is worst off, such as "1500 on broker 3" or "broker 2 down". */
void replicas_summarize_lag(const struct model *m, const struct model_partition *p, struct cell *c);
/* Draws a panel with one row per replica. Unless `picked` is MODEL_NO_BROKER, the panel is the
 * leader picker, with its cursor on that broker. */
void replicas_draw(const struct model *m, const struct model_partition *p, int32_t picked,
                   struct screen *s, struct area area, bool boxed);
/* Returns true if `r` is an in-sync follower on a broker that responds. */
bool replica_can_lead(const struct model *m, const struct model_partition *p,
                      const struct model_replica *r);
/* Returns the key that chooses `r` in the leader picker, or 0 if it has none. The key is the broker
 * id if every replica's id is one digit, and otherwise a letter. */
int replica_picker_key(const struct model_partition *p, const struct model_replica *r);

/* Shortens a single name against its neighbours in the snapshot, starting with the prefix that it
 * shares with them. Each result has at most `cells` cells, is sanitized, and is not padded. */

char *short_names_topic(const struct model *m, const char *name, int cells, char out[TEXT_MAX]);
char *short_names_group(const struct model *m, const char *name, int cells, char out[TEXT_MAX]);
char *short_names_client(const struct model *m, const struct model_client *client, int cells,
                         char out[TEXT_MAX]);
/* Shortens the longest word of a title, which is the name of its subject. `m` may be NULL. */
char *short_names_title(const struct model *m, const char *title, int cells, char out[TEXT_MAX]);
/* The same for a sentence, which loses its end if it is still too long. */
char *short_names_sentence(const struct model *m, const char *sentence, int cells,
                           char out[TEXT_MAX]);
/* Calls panel_draw() with a title that short_names_title() has shortened. */
struct area short_names_draw_panel(const struct model *m, struct screen *s, struct area area,
                                   struct panel_frame frame);
