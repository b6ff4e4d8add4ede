/* Shared by the room's files only. */
#ifndef BROKER_REPLICA_REPLICA_INTERNAL_H
#define BROKER_REPLICA_REPLICA_INTERNAL_H

#include "common/base/hash.h"

#include "broker/replica/replica.h"
#include "broker/replica/replication.h"

enum replica_state { REPLICA_OPENING, REPLICA_ONLINE, REPLICA_FAILED, REPLICA_GOING };

struct replica_key {
    struct uuid topic_id;
    int32_t partition;
};

/* Why a replica is FAILED. */
enum replica_trouble {
    TROUBLE_NONE,
    TROUBLE_DIRECTORY, /* its directory has failed */
    TROUBLE_UNREAD,    /* its own files cannot be read: damaged, or the medium is */
    TROUBLE_NOWHERE,   /* it may lie in a directory that is offline, or is gone */
    TROUBLE_ROOM       /* there was no room, or no file descriptor: tried again */
};

enum { THROTTLE_SAMPLES = 11 };

struct replica_throttle {
    int64_t rate; /* bytes a second; INT64_MAX none */
    int64_t second;
    int64_t bytes[THROTTLE_SAMPLES];
};

/* What the controller has last said of this broker: leader_isolation.c */
struct standing {
    int64_t until_ms; /* it counts us among the living at least so long */
    int64_t session_ms;
    int64_t trust_ms;   /* what followers sent before may be old; -1: not known yet */
    int64_t noticed_ms; /* since then we know that we may have been replaced; -1 */
    int32_t deposed;    /* replicas that are: without any, none is looked up */
    struct env_timer timer;
};

struct replica {
    struct replica_key key;
    char *topic;
    struct replicas *all;
    struct log_dir *dir; /* NULL: in none */
    struct log *log;     /* also while opening */
    bool stray_removed;  /* an older topic's directory was in the way, and has been seen to */
    const char *aside;   /* why its directory is to have another name before it is opened; NULL */
    /* Opening, but its directory's name is still another's: `log` is NULL. Empty: it is not. */
    struct bytes name_awaited;
    UT_hash_handle hh_name; /* in replicas.names_awaited meanwhile */
    enum replica_state state;
    enum replica_trouble trouble;
    int32_t begun_anew;    /* how often, since its copy could not be read */
    struct uuid named;     /* the directory that metadata names */
    struct uuid told;      /* what the controller has taken for it since; "migrating": nothing */
    struct list misplaced; /* in replicas.misplaced while `named` is to be another */
    bool deleting;         /* metadata dropped it while its log was opening or closing */
    struct replica_settings settings;
    bool throttled_leader;
    bool throttled_follower;
    /* from the image */
    int32_t leader_id;
    int32_t leader_epoch;
    int32_t partition_epoch;
    int32_t *replica_ids;
    int32_t replica_count;
    struct isr isr;
    /* as leader */
    bool leading;    /* the epoch has begun in the log */
    bool deposed;    /* another leads: who, is in metadata that has yet to come */
    bool wants_heir; /* records were refused for want of room: disk_full_handoff.c */
    int64_t epoch_start;
    struct followers followers;
    /* as follower */
    struct following following;
    int64_t high_watermark;
    struct list appends; /* replica_append.node, by wait_offset */
    struct list watches;
    struct env_post news; /* ends moved: advance and fire */
    bool announce_leader;
    struct list gone; /* in replicas.gone once dropped */
    UT_hash_handle hh;
};

/* An operator's wish for a copy that is not there yet. */
struct wish {
    struct replica_key key;
    struct log_dir *dir;
    UT_hash_handle hh;
};

struct replicas {
    struct env *env;
    struct log_dir **dirs;
    int dir_count;
    struct replicas_config config;
    struct replica *by_key; /* uthash */
    struct list gone;       /* replicas no longer in by_key, waiting for their log */
    struct image *image;    /* who is fenced, who has which epoch; NULL without links */
    struct list fetchers;
    struct isr_sender isr_sender;
    struct heirs heirs;
    struct replica_throttle leader_throttle;
    struct replica_throttle follower_throttle;
    struct standing standing;
    int opening;
    struct replica *names_awaited; /* uthash, by name_awaited */
    int closing;
    void (*closed)(void *ctx);
    void *closed_ctx;
    struct env_timer tend;
    int64_t checked_ms; /* when retention was looked at; 0: not yet */
    struct list misplaced;
    struct wish *wishes; /* uthash */
    struct env_post misplaced_post;
    struct env_post settled_post;
    struct env_post closed_post;
};

/* replica_manager.c */
/* Its directory must be known and its name free. */
void replica_open_log(struct replica *replica);
/* An opening has come to its end, whatever that was. */
void replicas_opening_ended(struct replicas *all);
/* The same, of one that was dropped meanwhile and has no log: frees it. */
void replica_gone(struct replica *replica);
/* Tells who is above that this broker no longer leads it, or not in that epoch. */
void replica_tell_lost(const struct replica *replica);

/* config.c */
/* Partitions of one topic, which come one after the other, have the same settings. */
struct shared_settings {
    const char *topic; /* NULL: none yet */
    struct replica_settings settings;
};
void settings_take(struct replica *replica, const char *topic, struct shared_settings *shared);
/* After a change of the topic's. */
void settings_renew(struct replicas *all, const struct image_topic *topic);
void settings_set_defaults(struct replication_settings *settings);

/* dir_assignment.c */
void places_init(struct replicas *all);
/* Finds its directory and opens it there, or leaves it FAILED. `anew`: it may begin with nothing.
 */
void replica_place(struct replica *replica, const struct image_partition *partition, bool anew);
/* Forgets the wish for a copy, if there is one; or all wishes. */
void place_forget(struct replicas *all, const struct uuid *topic_id, int32_t partition);
void places_forget(struct replicas *all);
/* What metadata says of its directory; `place` is ours in the assignment. True when the controller
 * has chosen us to lead though it knew that we lacked what metadata had named: to begin anew. */
bool place_take(struct replica *replica, const struct image_partition *partition, int32_t place);
/* Its state has changed. */
void place_changed(struct replica *replica);
enum replica_trouble trouble_of(const struct replica *replica, enum err error);
/* Metadata has changed: one that is FAILED may begin again. `anew`: as place_take said. */
void replica_reconsider(struct replica *replica, const struct image_partition *partition,
                        bool anew);
/* Its log could not be opened. `partition` may be NULL. */
void place_give_up(struct replica *replica, const struct image_partition *partition);
/* Its directory, which no log has open, goes out of the way, and it is opened anew. OPENING. `why`
 * is a literal, kept for the next try where there is no room for another name. */
void replica_set_aside(struct replica *replica, const char *why);

/* throttle.c */
void throttle_count(struct replica_throttle *throttle, int64_t now_ms, int64_t bytes);
/* The mean over the window is above the rate. */
bool throttle_exceeded(struct replica_throttle *throttle, int64_t now_ms);
/* The topic's or the broker's settings are new. */
void throttle_take_settings(struct replica *replica);
void throttle_take_rates(struct replicas *all);

/* leader_isolation.c */
void standing_init(struct replicas *all);
/* Others may lead it by now, and we would not know. */
bool standing_doubtful(const struct replica *replica);
/* Clients are to look for them. */
bool standing_declines(const struct replica *replica);

/* dir_name_reuse.c */
/* Whether one that is going still has the directory of that name. */
bool replica_name_taken(const struct replica *replica);
void replica_await_name(struct replica *replica);
void replica_await_no_name(struct replica *replica);
/* Its log is gone: whoever waited for the name goes on. */
void replica_name_freed(const struct replica *gone);
/* role.c */
/* Takes leader, epoch and ISR from the image's partition. */
void replica_take_role(struct replica *replica, const struct image_partition *partition);
/* With an open log: begins the epoch when this broker leads, else follows who does. */
void replica_begin_role(struct replica *replica);
/* Stops following, and forgets followers and the in-sync change under way. */
void replica_end_role(struct replica *replica);
/* The controller has elected another: clients hear of it at once, though the metadata that says who
 * has yet to come. */
void replica_lead_no_more(struct replica *replica);
/* Recomputes the high watermark and fires what it satisfies. */
void replica_advance(struct replica *replica);
/* Fails every parked append and fires every watch. */
void replica_fail_waits(struct replica *replica, int16_t error);
/* append.c: the disk is full, who waits for what is not written is told so; it may be written
 * yet. */
void replica_refuse_unwritten(struct replica *replica);
/* append.c: those who wait for followers are told that this may be no leader. */
void replica_refuse_replicated(struct replica *replica);
void replica_fire_watches(struct replica *replica);
/* Moves a leader's high watermark as far as it may go; true when it moved. */
bool replica_advance_mark(struct replica *replica);
/* After a cut. */
void replica_clamp_mark(struct replica *replica);
/* min.insync.replicas, but never more than there are replicas. */
int32_t replica_min_isr(const struct replica *replica);
/* flush.messages=1: ends count when they are synced. */
bool replica_durable(const struct replica *replica);
/* This broker's own, of its registration; -1 not known. */
int64_t replicas_broker_epoch(const struct replicas *all);
/* The end that acks=1 waits for and that counts for the high watermark. */
int64_t replica_own_end(const struct replica *replica);

#endif
