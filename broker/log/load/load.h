/* The job that opens a log, in three steps: the survey reads the files (survey.h), the judge gives
 * each range of offsets a verdict (judge.h), and only then are files changed. Private to the log
 * module. */
#pragma once

#include "broker/log/cleaner/removal_internal.h"
#include "broker/log/format/append_times.h"
#include "broker/log/load/judge.h"
#include "broker/log/load/topic_id_file.h"
#include "broker/log/repair/damage_list.h"

struct load {
    struct task task;
    /* Inputs, together with facts.traits, facts.checkpoints and the first fields of id_file. */
    bool fresh;     /* the partition is new; its first write will create its directory */
    bool is_synced; /* See struct dir_entry. */
    bool counted;   /* the load is included in the directory's progress counters */
    /* An earlier run had an I/O error, so data may be in the page cache but not on disk. */
    bool had_write_failure;
    bool verify;    /* check the CRC of every batch in the log */
    int64_t now_ms; /* Unix time, for the names of files that are set aside */
    struct segment_checkpoint_owner owner;
    struct manifest_entry *manifest; /* owned; facts.checkpoints borrows it */
    /* The survey and its verdicts. */
    struct log_facts facts;
    struct topic_id_file id_file;
    struct log_plan plan;
    /* Results, which are moved into the log when the job has finished. */
    struct log_open_result opened;
    int64_t local_start_offset;
    int64_t restored_headers;  /* batches of the metadata log whose header was corrected */
    bool lacked_space_to_keep; /* Bytes that were to be set aside have been removed. */
    struct segment_summary *segments;
    size_t segment_count;
    size_t segment_capacity;
    bool epoch_file_current; /* leader-epoch-checkpoint already matches facts.epochs */
    struct producers producers;
    struct append_times append_times;
    bool append_times_synced;
    struct rebuilt_files rebuilt;
    struct removal_record removal;
    struct damage_findings damage;
    /* Working state of load_derived.c. */
    bool from_manifest;
    bool has_removed_snapshots; /* and with them, segment checkpoints that the survey has read */
    int64_t best_snapshot;      /* offset of the newest usable producer snapshot, or -1 */
    bool lost_snapshot;         /* a newer one was damaged or missing */
};

void load_run(struct task *task, struct env_fs *fs);
void load_release(struct task *task);
