/* action: the changes an operator makes from the console: elect preferred leaders, move replicas to
 * other brokers, reset the offsets that a consumer group has committed, take the leaders of a
 * broker away before maintenance and give them back.
 *
 * A state machine without terminal, loop or network: keys, snapshots and the cluster's answer in;
 * words to show, and at one point the order to send, out. Times are wall times, handed in.
 *
 * WHAT IS SAID IS WHAT IS DONE. The preview is frozen: newer snapshots do not change its words. On
 * `y` the cluster is read again; only if every word of the preview still holds is the request sent.
 * If not, nothing is sent and the new preview is shown. `y` counts only when the preview is on the
 * screen as a whole (action_drawn), so that keys typed ahead, or text pasted by mistake, cannot
 * agree to what nobody has read: of many rows the last one must have been on the screen too. No
 * other key agrees to anything.
 *
 * The cluster is told once. When it is not known whether it obeyed, that is said, and nothing is
 * repeated.
 *
 * MANY CHANGES go in batches (batch_runner.c). Between two of them the cluster is read: the batch
 * must stand as it was to, the rows of the next one as they were previewed, and the verdict on the
 * cluster must not be worse than at the beginning. The first thing that is not so ends it, with
 * what was done, what failed and what was not tried. */
#ifndef CONSOLE_ACTIONS_ACTION_H
#define CONSOLE_ACTIONS_ACTION_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/arena.h"
#include "common/base/err.h"
#include "console/model/model.h"
#include "console/model/command_table.h"
#include "console/model/text.h"

enum {
    ACTION_TOPIC_BYTES = 250, /* Kafka's longest name is 249 */
    ACTION_GROUP_BYTES = 512,
    ACTION_MAX_OBJECTS = 8,
    ACTION_MAX_REPLICAS = 32,
    ACTION_BATCH_ROWS = 50,   /* changed before health is looked at */
    ACTION_BATCH_COPIES = 10, /* ... where data is copied */
    /* For so long a batch may take to stand as it was to, or nobody may tell how it stands. */
    ACTION_SETTLE_MS = 30000,
    ACTION_WATCH_MS = 10000, /* for so long after the answer the new leader is looked for */
    ACTION_LATE_MS = 3000,   /* after `y`: who keeps it waiting is named from then on */
    ACTION_WORDS_BYTES = 1024,
    ACTION_CLUSTER_BYTES = 64,
    ACTION_RECORD_ID_BYTES = 32
};

struct action_record;

enum action_id {
    ACTION_ELECT,
    ACTION_ELECT_MANY,
    ACTION_MOVE,
    ACTION_RESET,
    ACTION_EVACUATE,
    ACTION_REPLAY,
    ACTION_LEAD,
    ACTION_TOPIC_CREATE,
    ACTION_TOPIC_GROW,
    ACTION_TOPIC_DELETE,
    ACTION_CONFIG,
    ACTION_GROUP_DELETE,
    ACTION_UNREGISTER,
    ACTION_DRAIN, /* these five in the order of rebalance.c */
    ACTION_SPREAD,
    ACTION_BALANCE_LEADERS,
    ACTION_BALANCE_BYTES,
    ACTION_TOPIC_REPLICAS,
    ACTION_UNCLEAN,
    ACTION_THROTTLE
};

enum action_to {
    ACTION_TO_EARLIEST,
    ACTION_TO_LATEST,
    ACTION_TO_OFFSET,
    ACTION_TO_SHIFT,
    ACTION_TO_TIME,    /* `offset`: wall time in ms; the first record that is not older */
    ACTION_TO_FILE,    /* `chosen`: what a file says */
    ACTION_TO_NOTHING, /* no commit any more */
    ACTION_TO_RECORD   /* back to what a record says it was */
};

/* What was asked for. */
struct action_wish {
    enum action_id id;
    char topic[ACTION_TOPIC_BYTES]; /* of a reset: "" = every topic with a commit */
    int32_t partition;              /* of a reset: -1 = every partition of the topic */
    int32_t broker; /* of many elections: the preferred leader; MODEL_NO_BROKER = whoever it is. Of
                       an evacuation: whose leaders */
    char group[ACTION_GROUP_BYTES]; /* of a reset */
    enum action_to to;
    int64_t offset; /* of a reset: to it, or by so much, or a time; of a throttle: bytes a second, 0
                       = none */
    int32_t replicas[ACTION_MAX_REPLICAS]; /* of a move, the preferred leader first */
    int replica_count;                     /* 0: the move under way is to be called off */
    /* Of a replay or of a reset to a record: what was written down. The action's own once it is
     * open. */
    struct action_record *record;
    /* Of many elections: only what its rows name: a partition, a topic (partition -1), or a broker
     * as the preferred leader ("", its id). Of a reset: only its rows' partitions. NULL: all. The
     * action's own once it is open. */
    struct action_record *chosen;
    bool back;                      /* of a replay: to how it was before; else on to its end */
    int32_t count;                  /* of a topic made or grown: partitions; of its replicas: how
                                       many of each partition */
    int32_t factor;                 /* ... replicas; -1 = the cluster's default */
    char words[ACTION_WORDS_BYTES]; /* of settings: KEY=VALUE, or KEY to take it back, by lines */
};

/* `words`: as typed, the first one of the command too. Not of what was written down. ERR_INVALID
 * with text. */
enum err action_wish_command(struct action_wish *w, const struct command *c,
                             const char *const words[], int count, int64_t now_ms,
                             struct err_text *text);
/* ERR_INVALID with text when a name is longer than Kafka allows. */
enum err action_wish_elect(struct action_wish *w, const char *topic, int32_t partition,
                           struct err_text *text);
/* A leader that was not in the ISR. */
enum err action_wish_unclean(struct action_wish *w, const char *topic, int32_t partition,
                             struct err_text *text);
/* Of the topic's partitions ("" = all), those whose first replica is `broker` (MODEL_NO_BROKER =
 * all). */
enum err action_wish_elect_many(struct action_wish *w, const char *topic, int32_t broker,
                                struct err_text *text);
/* `words`: broker ids with commas between, the preferred leader first; or cancel. ERR_INVALID with
 * text. */
enum err action_wish_move(struct action_wish *w, const char *topic, int32_t partition,
                          const char *words, struct err_text *text);
/* `words`: earliest | latest | OFFSET | +N | -N | a time (moment.h) | @FILE (offsets_csv.h) | none,
 * then TOPIC or TOPIC:PARTITION if not everything is meant. ERR_INVALID with text. */
enum err action_wish_reset(struct action_wish *w, const char *group, const char *words,
                           int64_t now_ms, struct err_text *text);

/* `words` begin with topic, config, group or unregister. ERR_INVALID with text. */
enum err action_wish_object(struct action_wish *w, const char *const words[], int count,
                            struct err_text *text);
/* Settings back to what they were. ERR_TOO_LARGE with text. */
enum err action_wish_config_back(struct action_wish *w, const struct action_record *record,
                                 struct err_text *text);
enum err action_wish_lead(struct action_wish *w, const char *topic, int32_t partition,
                          int32_t broker, struct err_text *text);
/* `words`: drain ID, spread ID, balance leaders or balance bytes. ERR_INVALID with text. */
enum err action_wish_place(struct action_wish *w, const char *const words[], int count,
                           struct err_text *text);
/* `word`: 20MB a second, or off. ERR_INVALID with text. */
enum err action_wish_throttle(struct action_wish *w, const char *word, struct err_text *text);
/* Of all partitions that `broker` leads, or is to lead. */
void action_wish_evacuate(struct action_wish *w, int32_t broker);
/* Takes the record over, on to its end or `back`. ERR_UNSUPPORTED with text when it cannot be taken
 * back; the record is the caller's then. */
enum err action_wish_replay(struct action_wish *w, struct action_record *record, bool back,
                            struct err_text *text);

enum action_state {
    ACTION_CLOSED,
    ACTION_OFFER, /* something was cut off: what is to become of it? */
    ACTION_PREVIEW,
    ACTION_TYPING,    /* `y` was pressed, and a name is to be typed in full */
    ACTION_CHECKING,  /* `y` was pressed: a snapshot taken after that is awaited */
    ACTION_READY,     /* it still holds: whoever drives this sends, and says so (action_sent) */
    ACTION_UNDER_WAY, /* sent; the answer is awaited */
    ACTION_SETTLING,  /* answered; a snapshot that shows the batch as it was to be is awaited */
    ACTION_OUTCOME
};

/* A labelled line of the preview. The label is also its key in JSON output. */
struct action_detail {
    const char *label;
    char text[TEXT_MAX];
};

/* The requests that an action is made of, in the order in which they are sent for a batch. */
enum action_phase {
    ACTION_PHASE_REPLICAS, /* AlterPartitionReassignments: to_replicas */
    ACTION_PHASE_LEADERS,  /* ElectLeaders, preferred: `after` */
    ACTION_PHASE_OFFSETS,  /* OffsetCommit: `after` */
    ACTION_PHASE_OBJECT,   /* one of the requests of object.h */
    ACTION_PHASE_COUNT
};

enum action_row_state { ACTION_ROW_WAITS, ACTION_ROW_DONE, ACTION_ROW_FAILED };

struct action_brokers {
    const int32_t *ids; /* as long as the plan */
    int count;
};

/* One of many things that change: of a reset, what is committed; else the leader. */
struct action_row {
    const char *topic; /* as long as the plan */
    int32_t partition;
    int64_t before;
    int64_t after;
    int64_t end;      /* of the partition, to tell the lag; of an election, the first replica */
    const char *note; /* why it stays as it is; NULL when it changes, or is so already */
    const char *from_text; /* of settings and objects, whose `partition` is -1; NULL: nothing */
    const char *to_text;
    const char *from_else; /* of settings, what counts where none is set, and whence; or NULL */
    const char *to_else;
    struct uuid topic_id;
    struct action_brokers replicas;    /* in the order of now */
    struct action_brokers to_replicas; /* empty with ACTION_PHASE_REPLICAS: a move is called off */
    bool moving;                       /* to `replicas`: that is called off first */
    enum action_row_state state;
};

/* What the preview says; what is compared before anything is sent. */
struct action_plan {
    bool possible;
    bool already; /* not possible, because it is so already */
    bool futile;  /* not possible, and never will be: others changed what it is about */
    bool pending; /* not possible before something is read, which is under way: then it shows */
    char title[TEXT_MAX];
    struct action_detail objects[ACTION_MAX_OBJECTS];
    int object_count;
    char premises[TEXT_MAX];            /* compared, not shown */
    char verdict[TEXT_MAX];             /* why it is not possible, or what to know; "" */
    int32_t to;                         /* the broker to be elected */
    char type_name[ACTION_GROUP_BYTES]; /* to be typed before `y` counts; "" */
    unsigned phases;                    /* 1u << action_phase */
    struct action_row *rows;            /* the plan's own */
    int row_count;
    int change_count; /* of the rows */
    bool follows;     /* it is done when a snapshot shows it, not when it is answered */
    bool unclean;     /* of elections */
    bool copies;      /* data, which takes its time */
    int batch_rows;   /* 0: ACTION_BATCH_ROWS */
    struct arena arena;
};

/* The row has something to send in that phase. */
bool action_row_needs(const struct action_plan *plan, const struct action_row *row,
                      enum action_phase phase);
/* ... or in any. */
bool action_row_changes(const struct action_plan *plan, const struct action_row *row);
bool action_brokers_equal(struct action_brokers a, struct action_brokers b);

/* How many of the rows from `first` on are of its topic; those of a topic stand together. */
int action_rows_of_topic(const struct action_plan *plan, int first);

/* What is sent at once: of the rows `from` up to, and without, `to` those that need the phase. */
struct action_batch {
    enum action_phase phase;
    int from;
    int to;
};
struct wire_str;
/* The row of the batch that is about the partition and needs the phase; -1: none is. */
int action_batch_find(const struct action_plan *plan, struct action_batch batch,
                      struct wire_str topic, int32_t partition);

/* What became of the request. */
struct action_answer {
    enum err error;      /* ERR_NONE: the cluster answered, and `code` is its word */
    const char *why;     /* of `error`; reads on its own */
    bool not_sent;       /* with `error`: nothing was sent; otherwise the outcome is unknown */
    int16_t code;        /* Kafka's, of the whole request or of the first part that failed */
    const char *message; /* the cluster's own words, or NULL */
    int done;            /* parts of the request that were carried out though `code` is an error */
    const bool *failed;  /* by row of the plan, `row_count` of them; NULL when it is not known */
};

/* The request may have been carried out after the answer was given up. */
bool action_code_tells_nothing(int16_t code);
/* Of the parts of a request the first that failed is told, but rather one of which nothing is
 * known. True: `code`, in place of what was to be told so far. */
bool action_code_is_told(int16_t code, int16_t so_far);
/* What a group's coordinator has answered to a change, for action_answer: it says that it is not
 * available, too, of what it wrote and did not see copied in time, which may count all the same. */
int16_t action_code_of_coordinator(int16_t code);

enum action_result {
    ACTION_DONE,
    ACTION_PARTLY,
    ACTION_REFUSED,  /* the cluster said no: nothing changed */
    ACTION_NOT_SENT, /* it never left: nothing changed */
    ACTION_UNKNOWN   /* it left, and no answer came that tells */
};

struct action {
    enum action_state state;
    const char *where; /* the addresses the console was started with; borrowed */
    /* What Kafka's tools are to be given to get there; NULL: nothing. Borrowed; set once open. */
    const char *command_config;
    struct action_wish wish;
    struct action_plan plan;
    struct action_batch batch;              /* from ACTION_READY on */
    struct model_counts health;             /* as it was before the first batch */
    enum model_verdict verdict;             /* likewise */
    char cluster_id[ACTION_CLUSTER_BYTES];  /* of the preview; "" when it has none */
    char record_id[ACTION_RECORD_ID_BYTES]; /* under which it was written down; "" = not yet */
    int sent_count;                         /* requests */
    bool touched;                           /* the cluster has carried out a part at least */
    bool stop;                              /* after the batch under way */
    /* The cluster's name, to be typed for every change; NULL: it need not be. Set once open. */
    const char *protect;
    char typed[ACTION_GROUP_BYTES + 1]; /* The confirmation name typed so far. */
    int typed_count;                    /* names that were typed */
    bool mistyped;                      /* the last one was another */
    bool drawn;                         /* the preview is on the screen */
    int row_top;                        /* the first row on the screen */
    int page;                           /* how many were on the screen when it was drawn last */
    int rows_seen;                      /* how far down the rows have been on the screen */
    bool early;                         /* `y` was pressed before the last row had been there */
    bool outdated;                      /* the newest snapshot contradicts the preview */
    bool anew;                          /* the preview replaced one that no longer held */
    bool hidden;                        /* the user went on while it is under way */
    int64_t agreed_ms;                  /* `y` */
    bool late; /* the cluster answers, and not all that is to be checked was told */
    int64_t answered_ms;
    int64_t untold_ms; /* since when nobody tells how the batch stands; 0: somebody does */
    int64_t copied_ms; /* when data of the batch was last seen on its way */
    enum action_result result;
    char headline[TEXT_MAX]; /* of the outcome */
    char advice[TEXT_MAX];
    char now[TEXT_MAX]; /* how it stands, as read after the answer; "" = not read yet */
    bool seen;          /* ... and it is what was asked for */
};

/* Confirms the preview of a possible plan. The action then waits for any required names, and for a
 * newer snapshot. */
void action_confirm(struct action *a, int64_t now_ms);
/* The name to be typed next before the action is agreed to: the cluster's if it is protected, then
 * what is lost for good; NULL: none is left. */
const char *action_asked_name(const struct action *a);
/* From ACTION_TYPING, in place of keys. False: it is another name. */
bool action_type(struct action *a, const char *name, int64_t now_ms);
/* Opens the preview of what is wished, from the snapshot. ERR_BUSY, ERR_NOT_FOUND with text, and
 * nothing is opened. `a` is zero-initialised before the first. */
enum err action_open(struct action *a, const struct model *m, const char *where,
                     const struct action_wish *wish, struct err_text *text);
/* Shows what was cut off, and takes the record over. Does nothing but free it when something is
 * open.
 */
void action_offer(struct action *a, struct action_record *record);
/* Releases what a plan holds, whatever the state. */
void action_free(struct action *a);
/* Every key goes here while this is true. */
bool action_is_open(const struct action *a);
/* A snapshot is wanted soon: to check the preview, or to see what the outcome changed. */
bool action_wants_snapshot(const struct action *a, int64_t now_ms);
/* The newest snapshot that somebody answered for. False as of action_answered. */
bool action_show(struct action *a, const struct model *m);
/* The cluster cannot be asked at present; `why` is not "". False as of action_answered. */
bool action_trouble(struct action *a, const char *why, int64_t now_ms);
void action_sent(struct action *a); /* from ACTION_READY */
/* From ACTION_READY: it is not sent, because of `why`. */
void action_refuse(struct action *a, const char *why);
/* "elect", "evacuate": the word for its kind in what is written down. */
const char *action_name(const struct action *a);
/* What it changes can be changed back. */
bool action_reversible(const struct action *a);
struct action_tally {
    int done;
    int failed;
    int left; /* not tried */
};
struct action_tally action_tally(const struct action *a);
/* It is under way, and more is to be sent: by nobody, should the console end now. */
bool action_has_more(const struct action *a);
/* The answer, from ACTION_UNDER_WAY. False: the user has gone on, and a->headline is to be said
 * elsewhere. */
bool action_answered(struct action *a, const struct action_answer *answer, int64_t now_ms);

/* The command line of Apache Kafka that does the same. */
void action_kafka(const struct action *a, char out[TEXT_MAX]);
/* The plan's rows are to be shown: in action_row_count, or all of them elsewhere. */
bool action_has_rows(const struct action *a);
/* One of them, in words. */
char *action_row_text(const struct action *a, int row, char out[TEXT_MAX]);

#endif
