/* Lists what a key prefix can restore, one page at a time. */
#pragma once

#include "common/base/prelude.h"

struct backup_cluster;
struct backup_location;
struct backup_problems;
struct backup_settings;
struct backup_partition;
struct describe_backup_request;
struct describe_backup_response;
struct describe_backup_response_topic;
struct remote_call;

/* Reads the description of any partition of location.topic_id, preferably the last, which knows of
 * added partitions. Returns ERR_NOT_FOUND or ERR_CORRUPT if none is intact, or a store error. */
enum err backup_read_last_partition(const struct remote_call *call, struct backup_location location,
                                    int64_t at_ms, struct backup_partition *partition,
                                    struct backup_problems *problems, struct arena *arena,
                                    struct err_text *text);

/* Describes location->topic_id from `cluster` (which may be empty) and from the description of its
 * last described partition, whichever is newer but not after `at_ms` (see struct backup_selection).
 * Returns ERR_NOT_FOUND if neither has the topic. */
enum err backup_read_topic(const struct remote_call *call, const struct backup_location *location,
                           const struct backup_cluster *cluster, int64_t at_ms,
                           struct describe_backup_response_topic *topic,
                           struct backup_problems *problems, struct arena *arena,
                           struct err_text *text);

/* Answers a DescribeBackup request, and sets all of *response. A page takes about 200 requests or
 * 4 MiB, but has at least one entry. It previews a restore with the settings `local` at the Unix
 * time `now_ms`. */
void backup_describe(const struct remote_call *call, const struct backup_settings *local,
                     int64_t now_ms, const struct describe_backup_request *request,
                     struct describe_backup_response *response, struct arena *arena);
