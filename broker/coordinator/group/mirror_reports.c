#include "broker/coordinator/group/mirror_reports.h"

#include "broker/coordinator/group/group_internal.h"
#include "broker/coordinator/group/group_statistics.h"
#include "broker/metadata/release_level.h"
#include "common/base/crc32c.h"

#define MAX_NUMBER                                                                                 \
    (INT64_C(1) << 52) /* Reports are untrusted, and their sums must not overflow.                 \
                        */

/* The last report of a partition, if it was not stored. The times are Unix times. */
struct repetition {
    char *text;        /* NULL if there is none. */
    int64_t stored_ms; /* The commit timestamp of the report that it repeats. */
    int64_t received_ms;
};

struct mirror_topic {
    struct pmap_value value;
    struct uuid id;
    int32_t partition_count;
    int64_t grown_ms; /* When this broker learned of the newest partition, in monotonic time. */
    struct repetition *repetitions; /* One for each partition, or NULL before the first. */
    char name[];
};

static struct pmap_key key_of(const char *name)
{
    return (struct pmap_key){name, strlen(name)};
}

static struct mirror_topic *topic_of(struct pmap_value *value)
{
    return value != NULL ? CONTAINER_OF(value, struct mirror_topic, value) : NULL;
}

static void free_topic(struct pmap_value *value)
{
    struct mirror_topic *topic = topic_of(value);
    for (int32_t i = 0; topic->repetitions != NULL && i < topic->partition_count; i++) {
        mem_free(topic->repetitions[i].text);
    }
    mem_free(topic->repetitions);
    mem_free(topic);
}

static struct mirror_topic *find_topic(const struct groups *groups, struct wire_str name)
{
    return topic_of(
        pmap_get(&groups->mirrors.topics, (struct pmap_key){name.data, (size_t)name.size}));
}

static struct repetition *get_repetition(struct mirror_topic *topic, int32_t partition)
{
    ASSERT(partition >= 0 && partition < topic->partition_count);
    if (topic->repetitions == NULL) {
        topic->repetitions = mem_zalloc((size_t)topic->partition_count * sizeof(struct repetition));
    }
    return &topic->repetitions[partition];
}

/* Without its repetitions, a topic that has just grown would be silent until the next report. */
static void move_repetitions(struct mirror_topic *from, struct mirror_topic *to)
{
    int32_t count = MIN(from->partition_count, to->partition_count);
    for (int32_t i = 0; from->repetitions != NULL && i < count; i++) {
        *get_repetition(to, i) = from->repetitions[i];
        from->repetitions[i].text = NULL;
    }
}

static const char *find_source(const struct groups *groups, const char *name)
{
    return image_config_value(groups->image, IMAGE_RESOURCE_TOPIC, name, MIRROR_SOURCE_SETTING);
}

static void update_topic(struct groups *groups, const char *name)
{
    struct mirror_reports *reports = &groups->mirrors;
    struct mirror_topic *old = find_topic(groups, wire_str(name));
    bool has_source = find_source(groups, name) != NULL;
    const struct image_topic *topic =
        has_source || old != NULL ? image_topic_by_name(groups->image, name) : NULL;
    if (topic == NULL || !has_source || strlen(name) >= sizeof(struct mirror_scan){0}.topic_name) {
        if (old != NULL && topic != NULL) {
            reports->promoted_ms = env_retention_start_ms(groups->env);
            groups_invalidate_changes(groups); /* Its offsets no longer count as mirrored. */
        }
        pmap_remove(&reports->topics, key_of(name));
    } else if (old == NULL || !uuid_equal(&old->id, &topic->id) ||
               old->partition_count != topic->partition_count) {
        struct mirror_topic *entry = mem_zalloc(sizeof *entry + strlen(name) + 1);
        *entry = (struct mirror_topic){
            {1, free_topic}, topic->id, topic->partition_count, env_now_ms(groups->env), NULL};
        memcpy(entry->name, name, strlen(name));
        if (old != NULL && uuid_equal(&old->id, &topic->id)) {
            move_repetitions(old, entry);
        }
        pmap_put(&reports->topics, key_of(name), &entry->value);
    }
}

void mirror_reports_apply(struct groups *groups, const struct image_delta *delta)
{
    FOR_EACH(configs, delta->configs, delta->configs_count) {
        if ((*configs)->type == IMAGE_RESOURCE_TOPIC) {
            update_topic(groups, (*configs)->name);
        }
    }
    FOR_EACH(topic, delta->topics, groups->mirrors.topics.count > 0 ? delta->topic_count : 0) {
        update_topic(groups, (*topic)->name);
    }
    groups->mirrors.stores_repetitions =
        groups->mirrors.topics.count > 0 && release_level_find_previous_broker(groups->image) >= 0;
}

/* Any client with Read on the group can commit there, but only one with Alter as a mirror. */
static bool is_from_mirror(const struct mirror_topic *topic, const struct committed_offset *offset)
{
    return topic != NULL && offset != NULL && offset->has_value && offset->value.is_mirrored &&
           uuid_equal(&offset->value.topic_id, &topic->id) &&
           offset->partition < topic->partition_count;
}

static const struct repetition *find_repetition(const struct mirror_topic *topic,
                                                const struct committed_offset *stored)
{
    const struct repetition *repetition =
        is_from_mirror(topic, stored) && topic->repetitions != NULL
            ? &topic->repetitions[stored->partition]
            : NULL;
    return repetition != NULL && repetition->text != NULL &&
                   repetition->stored_ms == stored->value.commit_timestamp_ms
               ? repetition
               : NULL;
}

const char *mirror_reports_find_latest(const struct groups *groups, struct wire_str topic,
                                       const struct committed_offset *stored)
{
    const struct repetition *repetition = find_repetition(find_topic(groups, topic), stored);
    return repetition != NULL ? repetition->text : stored->value.metadata;
}

/* Each partition's periods begin at another time, which spreads the writes evenly. */
static bool is_store_due(const struct mirror_topic *topic, const struct committed_offset *stored,
                         int64_t now_ms)
{
    int64_t stored_ms = stored->value.commit_timestamp_ms;
    int64_t shift_ms = crc32c(topic->name, strlen(topic->name)) +
                       (int64_t)stored->partition * MIRROR_REPORT_INTERVAL_MS;
    return stored_ms < 0 || stored_ms > now_ms ||
           (stored_ms + shift_ms) / MIRROR_REPORT_STORE_MS !=
               (now_ms + shift_ms) / MIRROR_REPORT_STORE_MS;
}

bool mirror_reports_keep_repetition(struct groups *groups, const struct image_topic *image_topic,
                                    const struct committed_offset *stored, struct wire_str text)
{
    /* The stored report is charged to the memory limits, so this bounds the repetitions too. */
    enum { GROWTH_MAX_BYTES = 64 };
    struct mirror_topic *topic = find_topic(groups, wire_str(image_topic->name));
    int64_t now_ms = env_retention_start_ms(groups->env);
    struct mirror_report earlier;
    struct mirror_report report;
    if (groups->mirrors.stores_repetitions || !is_from_mirror(topic, stored) ||
        stored->pending != NULL || is_store_due(topic, stored, now_ms) ||
        !mirror_report_parse(stored->value.metadata, &earlier) ||
        (size_t)text.size > strlen(stored->value.metadata) + GROWTH_MAX_BYTES) {
        return false;
    }
    char *copy = coordinator_strdup(text);
    if (!mirror_report_parse(copy, &report) || !mirror_report_is_repetition(&earlier, &report)) {
        mem_free(copy);
        return false;
    }
    struct repetition *repetition = get_repetition(topic, stored->partition);
    mem_free(repetition->text);
    *repetition = (struct repetition){copy, stored->value.commit_timestamp_ms, now_ms};
    return true;
}

static enum mirror_status judge_partition(const struct mirror_report *report, int64_t age_ms)
{
    static const enum mirror_status statuses[MIRROR_STATE_COUNT] = {
        [MIRROR_FOLLOWING] = MIRROR_STATUS_FOLLOWING,
        [MIRROR_FIRST_COPY] = MIRROR_STATUS_FIRST_COPY,
        [MIRROR_INCOMPLETE] = MIRROR_STATUS_INCOMPLETE,
        [MIRROR_RETRYING] = MIRROR_STATUS_RETRYING,
        [MIRROR_STOPPED] = MIRROR_STATUS_STOPPED};
    if (age_ms >= MIRROR_SILENT_MS || report == NULL) {
        return age_ms >= MIRROR_SILENT_MS ? MIRROR_STATUS_SILENT : MIRROR_STATUS_STARTING;
    }
    return report->state == MIRROR_FOLLOWING && report->lag_ms > MIRROR_BEHIND_MS
               ? MIRROR_STATUS_BEHIND
               : statuses[report->state];
}

static void add_distance(int64_t *sum, int64_t from, int64_t to)
{
    *sum = MIN(*sum + MAX(to - MAX(from, 0), 0), MAX_NUMBER);
}

void mirror_reports_add(struct mirror_summary *summary, int32_t partition,
                        const struct mirror_report *report, int64_t age_ms)
{
    ASSERT(age_ms >= 0 && age_ms <= MAX_NUMBER);
    enum mirror_status status = judge_partition(report, age_ms);
    if (mirror_status_severity(status) > mirror_status_severity(summary->status)) {
        summary->status = status;
        summary->status_partitions = 0;
    }
    summary->status_partitions += status == summary->status;
    summary->report_age_ms = MAX(summary->report_age_ms, age_ms);
    summary->unknown_partitions += report == NULL || report->source_end < 0 || report->lag_ms < 0;
    if (report == NULL) {
        return;
    }
    summary->stopped_partitions += report->state == MIRROR_STOPPED;
    add_distance(&summary->lag_records, report->copied_end, report->source_end);
    if (report->state != MIRROR_FOLLOWING) {
        add_distance(&summary->first_copy_records, report->copied_end, report->first_copy_end);
    }
    /* A mirror that keeps up would otherwise seem to lag by up to the interval of its reports. */
    int64_t overdue_ms = age_ms > 2 * MIRROR_REPORT_INTERVAL_MS ? age_ms : 0;
    summary->lag_ms = MAX(summary->lag_ms, MIN(report->lag_ms + overdue_ms, MAX_NUMBER));
    if (report->text[0] != '\0' &&
        (summary->text[0] == '\0' || report->state > summary->text_state)) {
        memcpy(summary->text, report->text, sizeof summary->text);
        summary->text_partition = partition;
        summary->text_state = report->state;
    }
}

/* `group` may be NULL. */
static void add_partition(const struct groups *groups, const struct group *group,
                          const struct mirror_topic *topic, struct mirror_scan *scan)
{
    int32_t partition = scan->next_partition++;
    const struct committed_offset *offset =
        group != NULL ? offsets_find(&group->offsets, wire_str(topic->name), partition) : NULL;
    const struct repetition *repetition = find_repetition(topic, offset);
    struct mirror_report report;
    if (is_from_mirror(topic, offset) &&
        mirror_report_parse(repetition != NULL ? repetition->text : offset->value.metadata,
                            &report)) {
        int64_t received_ms =
            repetition != NULL ? repetition->received_ms : offset->value.commit_timestamp_ms;
        int64_t age_ms = env_retention_start_ms(groups->env) - MAX(received_ms, 0);
        int64_t loaded_age_ms = env_now_ms(groups->env) - group->shard->loaded_ms;
        /* The previous coordinator may have had a repetition. A problem stays one meanwhile. */
        if (age_ms >= MIRROR_SILENT_MS && age_ms < MIRROR_REPORT_STORE_MS + MIRROR_SILENT_MS &&
            loaded_age_ms < MIRROR_SILENT_MS) {
            bool is_problem = judge_partition(&report, 0) >= MIRROR_STATUS_BEHIND;
            report.lag_ms += age_ms - loaded_age_ms;
            mirror_reports_add(&scan->summary, partition, is_problem ? &report : NULL,
                               loaded_age_ms);
            return;
        }
        /* After the clock has been set back, a dead mirror's report must not stay fresh. */
        if (age_ms > -MIRROR_SILENT_MS) {
            mirror_reports_add(&scan->summary, partition, &report, MIN(MAX(age_ms, 0), MAX_NUMBER));
            return;
        }
    }
    int64_t since_ms = MAX(topic->grown_ms, groups->mirrors.group_deleted_ms);
    mirror_reports_add(&scan->summary, partition, NULL, env_now_ms(groups->env) - since_ms);
}

enum mirror_scan_step mirror_reports_scan(struct groups *groups, struct mirror_scan *scan)
{
    enum kafka_error error;
    struct group_shard *shard = groups_find_shard(groups, wire_str(MIRROR_REPORT_GROUP), &error);
    /* A mirror can die before __consumer_offsets exists. Every broker then has the summary. */
    if (groups->image == NULL || (shard == NULL && groups->coordinator.partition_count > 0)) {
        return MIRROR_SCAN_ELSEWHERE;
    }
    /* With its terminating NUL, a name is the first key after itself. */
    struct pmap_key from = {scan->topic_name,
                            strlen(scan->topic_name) + (scan->next_partition == 0)};
    struct pmap_iterator iterator = pmap_iterate(&groups->mirrors.topics, from);
    const struct mirror_topic *topic = topic_of(pmap_next(&iterator));
    if (topic == NULL) {
        return MIRROR_SCAN_END;
    }
    if (scan->next_partition == 0 || !uuid_equal(&scan->topic_id, &topic->id)) {
        *scan = (struct mirror_scan){.topic_id = topic->id};
        memcpy(scan->topic_name, topic->name, strlen(topic->name));
    }
    const struct group *group = group_find(shard, wire_str(MIRROR_REPORT_GROUP));
    int32_t end = MIN(scan->next_partition + MIRROR_SCAN_PARTITIONS, topic->partition_count);
    while (scan->next_partition < end) {
        add_partition(groups, group, topic, scan);
    }
    if (end < topic->partition_count) {
        return MIRROR_SCAN_BUSY;
    }
    scan->next_partition = 0;
    scan->topic = image_topic_by_id(groups->image, &topic->id);
    scan->source = find_source(groups, topic->name);
    return scan->topic != NULL && scan->source != NULL ? MIRROR_SCAN_TOPIC : MIRROR_SCAN_BUSY;
}
