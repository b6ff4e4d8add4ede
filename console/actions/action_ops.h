/* kinds: what is particular to each kind of change. action.c drives; these know the words.
 * For action.c and its kinds only. */
#ifndef CONSOLE_ACTIONS_ACTION_OPS_H
#define CONSOLE_ACTIONS_ACTION_OPS_H

#include "console/actions/action.h"

struct action_kind {
    const char *name; /* in what is written down */
    bool reversible;
    /* Makes the plan for what is wished, in a zeroed one. With `said`, a plan made earlier, targets
     * that were counted from moving ends stay as they were said, so that the two can be compared.
     * False with text: what it is about is no more. */
    bool (*plan)(struct action_plan *plan, const struct action_wish *wish, const struct model *m,
                 const struct action_plan *said, struct err_text *text);
    /* All that the plan rests on was read at `since_ms` or later. False with text in `why`: it
     * cannot be read. */
    bool (*fresh)(const struct action_wish *wish, const struct model *m, int64_t since_ms,
                  char why[TEXT_MAX]);
    const char *agree;  /* "y elects" */
    const char *failed; /* "Not elected" */
    const char *api;    /* what a broker must serve */
    const char *watch;  /* what `now` is about: "leader" */
    /* What becomes of a row, after its name. NULL when there are none. */
    void (*row)(const struct action_row *row, char out[TEXT_MAX]);
    void (*done)(const struct action *a, char headline[TEXT_MAX]);
    void (*unknown)(const struct action *a, char advice[TEXT_MAX]);
    const char *(*advice)(int16_t code);
    /* How it stands in a snapshot taken after the answer; true when as was asked for. `now` stays
     * empty when the snapshot does not tell. */
    bool (*look)(const struct action *a, const struct model *m, char now[TEXT_MAX]);
};

extern const struct action_kind action_elect;
extern const struct action_kind action_elect_many;
extern const struct action_kind action_move;
extern const struct action_kind action_reset;
extern const struct action_kind action_evacuate;
extern const struct action_kind action_replay;
extern const struct action_kind action_lead;
extern const struct action_kind action_topic_create;
extern const struct action_kind action_topic_grow;
extern const struct action_kind action_topic_delete;
extern const struct action_kind action_config;
extern const struct action_kind action_group_delete;
extern const struct action_kind action_unregister;
extern const struct action_kind action_drain;
extern const struct action_kind action_spread;
extern const struct action_kind action_balance_leaders;
extern const struct action_kind action_balance_bytes;
extern const struct action_kind action_topic_replicas;
extern const struct action_kind action_unclean;
extern const struct action_kind action_throttle;

const struct action_kind *action_kind_of(const struct action *a);
/* Who tells whether its premises hold, and how it stands. */
const char *action_asked(const struct action *a);
/* The next object of the plan, its text still empty. */
char *action_add_object(struct action_plan *plan, const char *label);
/* "3@host:9092", made safe. */
void action_broker_text(const struct model *m, int32_t id, char out[TEXT_MAX]);
/* Adds the partition's leader, or that it has none. */
void action_leader_text(const struct model *m, const struct model_partition *p, char out[TEXT_MAX]);
/* The row of a plan about the leader of one partition, once it is known whether it is possible. */
struct action_row *action_only_row(struct action_plan *plan, const struct model_partition *p,
                                   int64_t after);
/* `fresh` of what rests on brokers, leaders and ISR alone. */
bool action_cluster_fresh(const struct action_wish *wish, const struct model *m, int64_t since_ms,
                          char why[TEXT_MAX]);
/* ... and on moves under way. */
bool action_moves_fresh(const struct action_wish *wish, const struct model *m, int64_t since_ms,
                        char why[TEXT_MAX]);
/* What to know of a partition that is to have `count` replicas instead of `was`, when its topic
 * wants `need` in sync; nothing when there is nothing. */
void action_warn_replicas(char verdict[TEXT_MAX], int count, int was, int64_t need);
/* acks=all is taken now, and refused until the copies that a move adds are whole: they count as
 * replicas at once, and as in sync only then. */
bool action_copy_blocks(const struct model_partition *p);
/* So many bytes are to come to it, and its disks are known to have no room for them. */
bool action_lacks_room(const struct model_broker *b, int64_t bytes);
/* The plan rests on settings that were not read, "of broker 2": they are being read, or `s` says
 * why they cannot be. */
void action_await_settings(struct action_plan *plan, const struct model_settings *s,
                           const char *whose);
/* What changes of one object have in common: room for `rows`, */
void action_object_begin(struct action_plan *plan, int rows);
/* one of them, so that old and new values (NULL: none) are written down, */
struct action_row *action_object_row(struct action_plan *plan, const char *name, const char *from,
                                     const char *to);
/* and the words about their outcome. */
void action_object_done(const struct action *a, char headline[TEXT_MAX]);
void action_object_unknown(const struct action *a, char advice[TEXT_MAX]);
const char *action_object_advice(int16_t code);
/* What to do about a move that was refused. */
const char *action_move_advice(int16_t code);
/* The replicas in the order of the cluster's list, in the plan's memory. */
struct action_brokers action_replicas_of(struct action_plan *plan, const struct model_partition *p);
/* Without those that go when the move under way has ended; and whether they are these. */
struct action_brokers action_replicas_to_be(struct action_plan *plan,
                                            const struct model_partition *p);
bool action_heads_for(const struct model_partition *p, struct action_brokers order);
/* `first` first, `last` last if it is one of them, the others as they are. */
struct action_brokers action_reordered(struct action_plan *plan, const struct model_partition *p,
                                       int32_t first, int32_t last);
/* It is not there; or it is not known, because a broker did not list its groups. */
void action_no_group(const struct model *m, const char *group, struct err_text *text);
/* ... of what rests on the members and offsets of a group. */
bool action_group_fresh(const struct action_wish *wish, const struct model *m, int64_t since_ms,
                        char why[TEXT_MAX]);
/* "1,2,3". */
void action_brokers_list(char text[TEXT_MAX], struct action_brokers b);

/* ---- batches (batch_runner.c) ------------------------------------------------------------------------
 */

/* READY with the first batch. The plan has something to change. */
void stage_begin(struct action *a, const struct model *m);
/* Nothing comes after the batch and phase under way. */
bool stage_is_last(const struct action *a);
/* The rows of the batch that change and wait. */
void stage_mark(struct action *a, enum action_row_state state);
/* Those that the phase was for; `failed` by row of the plan. */
void stage_mark_answered(struct action *a, const bool *failed);

/* It ends with an answer in the middle of the batch: what is neither done nor failed was not tried,
 * unless the answer, or an earlier phase, has `touched` the batch. */
void stage_cut(struct action *a, bool touched);

enum stage_step { STAGE_WAIT, STAGE_SEND, STAGE_STOP, STAGE_END };
/* From ACTION_SETTLING, with a snapshot read after the answer. STAGE_STOP: `why` says it. */
enum stage_step stage_follow(struct action *a, const struct model *m, char why[TEXT_MAX]);

/* Fewer replicas are to be left, and one that goes leads by now, or is in sync where one that stays
 * is not: it is deleted at once, with nobody copying it first. */
bool stage_loses_the_better(const struct action_row *row, const struct model_partition *p);

/* What to do about an election that was refused. */
const char *action_elect_advice(int16_t code);
/* Advice that fits every kind. */
const char *action_common_advice(int16_t code);

#endif
