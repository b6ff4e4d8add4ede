/* What the resets of one group (reset_offsets.c) and of several (reset_groups.c) share. */
#pragma once

#include "console/core/text/parameter.h"
#include "console/features/groups/committed_offsets.h"
#include "console/features/groups/offsets_csv.h"

enum reset_target {
    TO_EARLIEST,
    TO_LATEST,
    TO_OFFSET,
    TO_SHIFT,
    TO_CURRENT, /* Commits the latest offset only where there is none. */
    TO_TIME,    /* The first record at or after a timestamp. */
    TO_NOTHING, /* The committed offsets are deleted. */
    TO_LIST     /* The offsets of a CSV file, or those from before the reset that is undone. */
};

struct reset {
    enum reset_target target;
    int64_t value; /* The offset, the shift, or a Unix time in milliseconds. */
    struct offset_list list;
    bool is_share;       /* The group must be a share group, and is created as one. */
    bool when_stopped;
    const char *path;    /* The file of `list`, or NULL. */
    const char **groups; /* The groups that match, if spec->group is a pattern. */
    int group_count;
};

/* These read the arguments TO and TOPIC[-PARTITION]. */
enum err reset_offsets_set_target(struct action_spec *spec, const char *word,
                                  struct err_text *text);
enum err reset_offsets_set_scope(struct action_spec *spec, const char *word, struct err_text *text);
extern const struct parameter reset_offsets_parameters[];
#define RESET_OFFSETS_ARGUMENTS                                                                    \
    .arguments = {action_spec_set_group, reset_offsets_set_target, reset_offsets_set_scope},       \
    .parameters = reset_offsets_parameters

/* Checks the partitions that a spec of either kind names. Returns ERR_NOT_FOUND with `text` set. */
enum err reset_offsets_check_scope(struct action_spec *spec, const struct model *m,
                                   struct err_text *text);
/* Declares the plan's rows as effects; see consequences.h. */
void reset_offsets_declare_effects(struct action_plan *plan);
void reset_offsets_format_row(const struct action_row *r, char out[TEXT_MAX]);
bool reset_offsets_verify(const struct action *a, const struct model *m, char now[TEXT_MAX]);

#define RESET_OFFSETS_OPS                                                                          \
    .data_size = sizeof(struct reset), .preview.confirm_hint = "y: reset",                         \
    .outcome.failed = "Offset reset failed",                                                       \
    .outcome.api = "OffsetCommit or, for a share group, AlterShareGroupOffsets",                   \
    .outcome.state_label = "committed", .preview.row = reset_offsets_format_row,                   \
    .preview.kafka_file = offsets_csv_write, .outcome.advice = committed_offsets_advice,           \
    .replay.checks_topic_ids = true
