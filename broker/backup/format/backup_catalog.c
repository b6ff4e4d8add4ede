/* Lists what a key prefix can restore, one page at a time.
 *
 * Happy path: the cluster's description names the topics, and each partition's names its segments.
 *
 * Failure modes: the cluster's description can be a period old, or lost, so the topics' folders are
 * listed too. A problem of an object is part of the answer; a failure of the store fails the page.
 */
#include "broker/backup/format/backup_catalog.h"

#include "broker/backup/format/backup_check.h"
#include "broker/backup/format/backup_checkpoints.h"
#include "broker/backup/format/backup_history.h"
#include "broker/backup/format/backup_points.h"
#include "broker/backup/format/backup_settings.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/backup_description.h"
#include "common/wire/messages/describe_backup.h"
#include "common/wire/reflection.h"

enum {
    PAGE_ENTRIES = 10000,
    PAGE_BYTES = 4 << 20,
    PAGE_REQUESTS = 200,
    DESCRIPTION_REQUESTS = 4,
    SEGMENTS_PER_LISTING = 333,
    DELETION_MARGIN_MS = 60000 /* For the lag and the clock of the description's writer. */
};

struct catalog_page {
    const struct remote_call *call;
    const struct describe_backup_request *request;
    struct describe_backup_response *response;
    struct arena *arena;       /* The response. */
    struct arena shared_arena; /* What all entries need. */
    struct arena entry_arena;
    struct backup_location location;
    struct backup_cluster cluster; /* Empty, with a time of -1, if it has no intact description. */
    struct backup_owner owner;
    const struct backup_settings *local;
    int64_t now_ms;
    struct restored_settings restored; /* Of the requested topic. */
    struct object_listing folders;
    bool *is_described;       /* For each of `folders`: the cluster's description has the topic. */
    bool is_backed_up;        /* The requested topic. */
    struct wire_value source; /* The section's array in `cluster`. */
    int32_t total_count;      /* Of all pages, including the entries that are skipped. */
    int64_t request_count;
    struct backup_problems problems; /* Those that are not in the response yet. */
    struct err_text text;
};

static bool is_unreadable(enum err e)
{
    return e == ERR_NOT_FOUND || e == ERR_CORRUPT;
}

/* Without a point of that time, the newest description still identifies the topic. The check of the
 * partitions reports the missing point. */
static enum err read_settings_at(const struct remote_call *call,
                                 const struct backup_location *location, int64_t at_ms,
                                 struct backup_partition *partition,
                                 struct backup_problems *problems, struct arena *arena,
                                 struct err_text *text)
{
    enum err e = at_ms > 0 ? backup_read_point(call, location, (struct backup_selection){at_ms, -1},
                                               partition, &(struct backup_problems){0}, arena, text)
                           : ERR_NOT_FOUND;
    return is_unreadable(e) ? backup_read(call, location, partition, problems, arena, text) : e;
}

enum err backup_read_last_partition(const struct remote_call *call, struct backup_location location,
                                    int64_t at_ms, struct backup_partition *partition,
                                    struct backup_problems *problems, struct arena *arena,
                                    struct err_text *text)
{
    struct object_listing listing;
    const char *folder = backup_folder(&location, BACKUP_OF_TOPIC, arena);
    enum err e = object_store_list(&call->objects, folder, &listing, text);
    if (e != ERR_NONE) {
        return e == ERR_CORRUPT ? ERR_IO : e;
    }
    e = ERR_FAIL(text, ERR_NOT_FOUND, "%s has no description; check the prefix and the ids",
                 folder);
    size_t max_bytes = arena->used_bytes + BACKUP_OBJECT_MAX_BYTES;
    /* Names of the same length are in numerical order. */
    for (size_t digits = strlen("1048576"); digits > 0; digits--) {
        for (size_t i = listing.count;
             is_unreadable(e) && arena->used_bytes < max_bytes && i-- > 0;) {
            if (strspn(listing.entries[i].name, "0123456789") == digits) {
                location.partition = (int32_t)strtol(listing.entries[i].name, NULL, 10);
                e = read_settings_at(call, &location, at_ms, partition, problems, arena, text);
            }
        }
    }
    object_listing_free(&listing);
    return e;
}

enum err backup_read_topic(const struct remote_call *call, const struct backup_location *location,
                           const struct backup_cluster *cluster, int64_t at_ms,
                           struct describe_backup_response_topic *topic,
                           struct backup_problems *problems, struct arena *arena,
                           struct err_text *text)
{
    struct wire_value to = {.at = topic, .type = &wire_struct_describe_backup_response_topic};
    *topic = (struct describe_backup_response_topic){.topic_id = location->topic_id, .time_ms = -1};
    for (int32_t i = 0; topic->time_ms < 0 && i < cluster->topics.count; i++) {
        if (uuid_equal(&cluster->topics.items[i].topic_id, &location->topic_id)) {
            struct wire_value from = {.at = &cluster->topics.items[i],
                                      .type = &wire_struct_backup_cluster_topic};
            wire_value_copy(to, from, arena);
            topic->time_ms = cluster->time_ms;
        }
    }
    struct backup_partition last = {0};
    enum err e =
        uuid_is_zero(&location->topic_id)
            ? ERR_NOT_FOUND
            : backup_read_last_partition(call, *location, at_ms, &last, problems, arena, text);
    if (e != ERR_NONE) {
        topic->is_backed_up |= e == ERR_CORRUPT; /* It must not be restored as an empty topic. */
        return is_unreadable(e) && topic->time_ms >= 0 ? ERR_NONE : e;
    }
    if (topic->time_ms < 0 && last.time_ms < cluster->time_ms - DELETION_MARGIN_MS) {
        topic->deleted_ms = cluster->time_ms; /* The deletion of its objects has not finished. */
    }
    FOR_EACH(deleted, cluster->deleted_topics.items, cluster->deleted_topics.count) {
        topic->deleted_ms = uuid_equal(&deleted->topic_id, &topic->topic_id) ? deleted->deleted_ms
                                                                             : topic->deleted_ms;
    }
    int32_t count = topic->partition_count;
    if (last.time_ms > topic->time_ms || (at_ms > 0 && topic->time_ms > at_ms)) {
        wire_value_copy(to, wire_value_view(&wire_backup_partition, 0, &last), arena);
        topic->name = last.new_name.size > 0 ? last.new_name : last.topic;
    }
    topic->partition_count = MAX(count, last.partition_count);
    topic->is_backed_up = true;
    return ERR_NONE;
}

static void report_description(struct catalog_page *page, int8_t kind, int32_t partition,
                               const char *key)
{
    struct describe_backup_response_problem problem = {
        .kind = kind, .partition = partition, .start_offset = -1, .end_offset = -1};
    backup_add_problem(&page->problems, problem, key, page->text.text, &page->entry_arena);
}

/* Moves the entry's problems to the response, and frees its descriptions. */
static void finish_entry(struct catalog_page *page)
{
    struct wire_value all = wire_value_field(
        wire_value_of(&wire_describe_backup_response, 0, page->response), "problems");
    int32_t first = wire_value_count(all);
    if (page->problems.count > 0) {
        wire_value_extend(all, page->problems.count, page->arena);
    }
    for (int32_t i = 0; i < page->problems.count; i++) {
        struct wire_value from = {.at = &page->problems.items[i], .type = all.type};
        wire_value_copy(wire_value_item(all, first + i), from, page->arena);
    }
    page->request_count += page->problems.total_count;
    page->problems.count = page->problems.total_count = 0;
    arena_free(&page->entry_arena);
}

/* Sets page->cluster, and lists the cluster's folder. Returns ERR_NOT_FOUND if that is empty. */
static enum err read_cluster(struct catalog_page *page, struct object_listing *folders,
                             struct arena *arena)
{
    const struct remote_call *call = page->call;
    const char *folder = backup_folder(&page->location, BACKUP_OF_CLUSTER, arena);
    page->cluster = (struct backup_cluster){.time_ms = -1};
    page->request_count += DESCRIPTION_REQUESTS;
    RETURN_IF_ERROR(object_store_list(&call->objects, folder, folders, &page->text));
    enum err e =
        backup_read(call, &page->location, &page->cluster, &page->problems, arena, &page->text);
    if (e == ERR_NOT_FOUND && folders->count > 0) {
        report_description(page, BACKUP_MISSING, -1,
                           backup_folder(&page->location, BACKUP_OF_TOPIC, arena));
    }
    if (e == ERR_NONE && page->request->section != BACKUP_CHECKPOINT) {
        return backup_rewind_cluster(page->call, &page->location, page->request->at_ms,
                                     &page->cluster, arena, &page->text);
    }
    return is_unreadable(e) && folders->count > 0 ? ERR_NONE : e;
}

static enum err open_clusters(struct catalog_page *page)
{
    const struct remote_call *call = page->call;
    const char *prefix = page->location.key_prefix;
    struct arena *arena = &page->shared_arena;
    int8_t kind = 0;
    enum err e = backup_read_owner(call, prefix, &page->owner, arena, &page->text);
    if (!backup_classify_error(e, &kind) && e != ERR_NONE) {
        return e;
    }
    if (e != ERR_NONE && e != ERR_NOT_FOUND) {
        page->owner = (struct backup_owner){0};
        report_description(page, kind, -1, arena_printf(arena, "%s" BACKUP_OWNER_KEY, prefix));
    }
    e = object_store_list(&call->objects, backup_folder(&page->location, BACKUP_OF_PREFIX, arena),
                          &page->folders, &page->text);
    page->total_count = (int32_t)page->folders.count;
    return e;
}

static enum err fill_cluster(struct catalog_page *page, int32_t index, struct wire_value entry)
{
    const char *name = page->folders.entries[index].name;
    char *id = arena_alloc(page->arena, strlen(name) + 1);
    for (char *to = id; *name != '\0' && *name != '/'; to++) { /* Reverses backup_folder(). */
        bool is_escaped = *name == '=' && strspn(name + 1, "0123456789abcdef") >= 2;
        *to = (char)(is_escaped ? strtol((char[]){name[1], name[2], '\0'}, NULL, 16) : *name);
        name += is_escaped ? 3 : 1;
    }
    struct object_listing folders = {0};
    page->location.cluster_id = id;
    enum err e = *name == '/' && *id != '\0' ? read_cluster(page, &folders, &page->entry_arena)
                                             : ERR_NOT_FOUND;
    object_listing_free(&folders);
    *(struct describe_backup_response_cluster *)entry.at =
        (struct describe_backup_response_cluster){.cluster_id = wire_str(id),
                                                  .time_ms = page->cluster.time_ms,
                                                  .is_owner =
                                                      wire_str_is(page->owner.cluster_id, id),
                                                  .default_access = page->cluster.default_access,
                                                  .topic_count = page->cluster.topics.count,
                                                  .group_count = page->cluster.groups.count,
                                                  .acl_count = page->cluster.acls.count,
                                                  .quota_count = page->cluster.quotas.count};
    return e;
}

static enum err open_array(struct catalog_page *page)
{
    enum err e = read_cluster(page, &page->folders, &page->shared_arena);
    page->total_count = wire_value_count(page->source);
    return e;
}

static enum err fill_copy(struct catalog_page *page, int32_t index, struct wire_value entry)
{
    wire_value_copy(entry, wire_value_item(page->source, index), page->arena);
    return ERR_NONE;
}

/* Lists the start offsets of a share group as its offsets. */
static enum err fill_group(struct catalog_page *page, int32_t index, struct wire_value entry)
{
    struct backup_cluster_group *group = &page->cluster.groups.items[index];
    if (backup_offsets_of(group).is_share_group) {
        group->offsets.items = group->start_offsets.items;
        group->offsets.count = group->start_offsets.count;
    }
    return fill_copy(page, index, entry);
}

static void preview_settings(struct catalog_page *page,
                             const struct describe_backup_response_topic *topic)
{
    struct describe_backup_response *out = page->response;
    page->restored = backup_settings_plan(page->local, &page->cluster, topic, page->request,
                                          &page->shared_arena);
    ITEMS_RESERVE(page->arena, out->overrides, page->local->defaults.count);
    FOR_EACH_ITEM(config, page->restored.overrides) {
        if (config->was_inherited) {
            out->overrides.items[out->overrides.count++] =
                (struct describe_backup_response_override){
                    config->name, wire_str(wire_str_dup(page->arena, config->value)),
                    wire_str(wire_str_dup(page->arena, config->default_value))};
        }
    }
    out->transfer = (int8_t)page->restored.transfer;
}

/* The described topics come first, and then the folders of the others. */
static enum err open_topics(struct catalog_page *page)
{
    enum err e = open_array(page);
    preview_settings(page, &(struct describe_backup_response_topic){0});
    page->total_count += (int32_t)page->folders.count;
    page->is_described = arena_array(&page->shared_arena, page->folders.count, sizeof(bool));
    for (int32_t i = 0; i < page->cluster.topics.count; i++) {
        char name[UUID_TEXT_BYTES + 1] = {0};
        uuid_format(&page->cluster.topics.items[i].topic_id, name);
        name[UUID_TEXT_BYTES - 1] = '/';
        const struct object_entry *folder = object_listing_find(&page->folders, name);
        if (folder != NULL) {
            page->is_described[folder - page->folders.entries] = true;
            page->cluster.topics.items[i].is_backed_up = true;
        }
    }
    return e;
}

static enum err read_topic(struct catalog_page *page, struct describe_backup_response_topic *topic)
{
    page->request_count += DESCRIPTION_REQUESTS;
    return backup_read_topic(page->call, &page->location, &page->cluster, page->request->at_ms,
                             topic, &page->problems, &page->entry_arena, &page->text);
}

static enum err fill_read_topic(struct catalog_page *page, struct wire_value entry)
{
    struct describe_backup_response_topic topic;
    enum err e = read_topic(page, &topic);
    if (e == ERR_NONE) {
        wire_value_copy(entry, (struct wire_value){.at = &topic, .type = entry.type}, page->arena);
    }
    return is_unreadable(e) ? ERR_NOT_FOUND : e;
}

static enum err fill_topic(struct catalog_page *page, int32_t index, struct wire_value entry)
{
    if (index < page->cluster.topics.count) {
        ((struct describe_backup_response_topic *)entry.at)->time_ms = page->cluster.time_ms;
        return fill_copy(page, index, entry);
    }
    index -= page->cluster.topics.count;
    char *id = arena_strdup(&page->entry_arena, page->folders.entries[index].name);
    id[strlen(id) - 1] = '\0';
    if (page->is_described[index] || !uuid_parse(id, &page->location.topic_id)) {
        return ERR_NOT_FOUND;
    }
    return fill_read_topic(page, entry);
}

static enum err open_partitions(struct catalog_page *page)
{
    struct describe_backup_response_topic topic = {0};
    enum err e = read_cluster(page, &page->folders, &page->shared_arena);
    page->location.topic_id = page->request->topic_id;
    if (e == ERR_NONE) {
        e = read_topic(page, &topic);
    }
    page->problems = (struct backup_problems){0}; /* Their own entries report them. */
    page->total_count = topic.partition_count;
    page->is_backed_up = topic.is_backed_up;
    preview_settings(page, &topic);
    return e;
}

static enum err summarize_partition(struct catalog_page *page,
                                    const struct backup_partition *description,
                                    struct wire_value entry)
{
    struct describe_backup_response_partition *out = entry.at;
    struct backup_extent extent;
    enum err e = backup_check_segments(page->call, &page->location, description,
                                       page->request->verify          ? BACKUP_CHECK_MANIFESTS
                                       : page->request->skips_objects ? BACKUP_CHECK_KEYS
                                                                      : BACKUP_CHECK_LISTING,
                                       &extent, &page->problems, &page->entry_arena, &page->text);
    wire_value_copy(entry, wire_value_view(&wire_backup_partition, 0, description), page->arena);
    backup_settings_count_expired(&page->restored, description, page->now_ms, out);
    backup_cut cut = backup_cut_of(&page->location, description, &page->entry_arena);
    wire_value_copy(
        entry, (struct wire_value){.at = &cut, .type = &wire_struct_describe_backup_request_cut},
        page->arena);
    out->last_epoch = backup_history_last_epoch(description);
    out->segment_count = description->segments.count;
    out->borrowed_segment_count = extent.borrowed_segment_count;
    FOR_EACH_ITEM(segment, description->segments) {
        out->size_bytes += segment->size_bytes;
        out->max_timestamp_ms = MAX(out->max_timestamp_ms, segment->max_timestamp_ms);
    }
    FOR_EACH_ITEM(txn, description->open_transactions) {
        out->open_transaction_count += txn->outcome == BACKUP_OUTCOME_UNKNOWN;
    }
    page->request_count += out->segment_count / (page->request->verify ? 1 : SEGMENTS_PER_LISTING);
    return e;
}

static enum err summarize_history(struct catalog_page *page, const struct backup_partition *history,
                                  struct wire_value entry)
{
    const struct describe_backup_request *request = page->request;
    struct backup_partition point;
    enum err e = backup_select_point(page->call, &page->location, history,
                                     (struct backup_selection){request->at_ms, -1}, &point,
                                     &page->problems, &page->entry_arena, &page->text);
    if (!is_unreadable(e)) {
        RETURN_IF_ERROR(e);
        RETURN_IF_ERROR(summarize_partition(page, &point, entry));
    }
    backup_suggest_point(page->call, &page->location, request->at_ms, &page->problems,
                         &page->entry_arena);
    page->request_count += request->lists_points ? history->archives.count : 0;
    return backup_list_points(page->call, &page->location, history, request->lists_points, entry.at,
                              &page->problems, page->arena, &page->text);
}

static enum err fill_partition(struct catalog_page *page, int32_t index, struct wire_value entry)
{
    struct describe_backup_response_partition *out = entry.at;
    struct arena *arena = &page->entry_arena;
    struct backup_partition history;
    out->partition = page->location.partition = index;
    out->time_ms = -1;
    page->request_count += DESCRIPTION_REQUESTS;
    enum err e = backup_read_history(page->call, &page->location, &history, &page->problems, arena,
                                     &page->text);
    if (e == ERR_NOT_FOUND && page->is_backed_up) {
        report_description(page, BACKUP_MISSING, index,
                           backup_folder(&page->location, BACKUP_OF_DESCRIPTION, arena));
    }
    if (e == ERR_NONE) {
        e = summarize_history(page, &history, entry);
    }
    out->problem_count = page->problems.total_count;
    return is_unreadable(e) ? ERR_NONE : e;
}

static enum err open_checkpoint(struct catalog_page *page)
{
    enum err e = read_cluster(page, &page->folders, &page->shared_arena);
    page->problems = (struct backup_problems){0}; /* BACKUP_TOPICS reports them. */
    page->total_count = 1;
    return e;
}

static enum err fill_checkpoint(struct catalog_page *page, int32_t index UNUSED,
                                struct wire_value entry)
{
    const struct describe_backup_request *request = page->request;
    struct backup_checkpoint_search search = {.max_id = INT64_MAX,
                                              .at_ms = request->at_ms,
                                              .cuts = request->cuts.items,
                                              .cut_count = request->cuts.count};
    RETURN_IF_ERROR(backup_find_checkpoint(page->call, &page->location, &page->cluster, &search,
                                           &page->entry_arena, &page->text));
    *(struct describe_backup_response_checkpoint *)entry.at =
        (struct describe_backup_response_checkpoint){
            .checkpoint_id = search.found.checkpoint_id,
            .time_ms = search.found.time_ms,
            .group_count = search.found.groups.count,
            .limiting_cut = search.limit != NULL ? (int32_t)(search.limit - search.cuts) : -1,
            .omission = backup_checkpoint_omission(&page->cluster, &search, page->arena)};
    if (search.problem.text[0] != '\0') {
        page->text = search.problem;
        report_description(page, BACKUP_DAMAGED, -1,
                           backup_folder(&page->location, BACKUP_OF_CLUSTER, &page->entry_arena));
    }
    return ERR_NONE;
}

static const struct catalog_section {
    const char *field;
    enum err (*open)(struct catalog_page *page); /* Sets total_count. */
    /* Returns ERR_NOT_FOUND to skip the entry. */
    enum err (*fill)(struct catalog_page *page, int32_t index, struct wire_value entry);
} CATALOG_SECTIONS[BACKUP_SECTIONS] = {
    [BACKUP_CLUSTERS] = {"clusters", open_clusters, fill_cluster},
    [BACKUP_TOPICS] = {"topics", open_topics, fill_topic},
    [BACKUP_PARTITIONS] = {"partitions", open_partitions, fill_partition},
    [BACKUP_GROUPS] = {"groups", open_array, fill_group},
    [BACKUP_ACLS] = {"acls", open_array, fill_copy},
    [BACKUP_QUOTAS] = {"quotas", open_array, fill_copy},
    [BACKUP_ROWS] = {"rows", open_array, fill_copy},
    [BACKUP_DYNAMIC_DEFAULTS] = {"dynamic_defaults", open_array, fill_copy},
    [BACKUP_CHECKPOINT] = {"checkpoints", open_checkpoint, fill_checkpoint},
};

static enum err fill_page(struct catalog_page *page, const struct catalog_section *section)
{
    struct wire_value response = wire_value_of(&wire_describe_backup_response, 0, page->response);
    struct wire_value entries = wire_value_field(response, section->field);
    page->source =
        wire_value_field(wire_value_of(&wire_backup_cluster, 0, &page->cluster), section->field);
    enum err e = section->open(page);
    int32_t next = page->request->cursor;
    page->problems.count = next == 0 ? page->problems.count : 0; /* The first page has them. */
    finish_entry(page);
    if (e != ERR_NONE || next >= page->total_count) {
        return e;
    }
    int32_t end = page->total_count - next < PAGE_ENTRIES ? page->total_count : next + PAGE_ENTRIES;
    int32_t count = 0;
    wire_value_extend(entries, end - next, page->arena);
    do {
        e = section->fill(page, next++, wire_value_item(entries, count));
        count += e == ERR_NONE;
        e = e == ERR_NOT_FOUND ? ERR_NONE : e;
        finish_entry(page);
    } while (e == ERR_NONE && next < end && page->request_count < PAGE_REQUESTS &&
             page->arena->used_bytes < PAGE_BYTES);
    wire_value_set_items(entries, wire_value_item(entries, 0).at, count);
    page->response->next_cursor = next < page->total_count ? next : -1;
    return e;
}

void backup_describe(const struct remote_call *call, const struct backup_settings *local,
                     int64_t now_ms, const struct describe_backup_request *request,
                     struct describe_backup_response *response, struct arena *arena)
{
    struct wire_str prefix =
        request->key_prefix.size >= 0 ? request->key_prefix : wire_str(call->config->key_prefix);
    struct catalog_page page = {
        call,
        request,
        response,
        arena,
        .local = local,
        .now_ms = now_ms,
        .location = {.key_prefix = wire_str_dup(arena, prefix),
                     .cluster_id = wire_str_dup(arena, request->cluster_id)}};
    enum err e = ERR_INVALID;
    wire_defaults(&wire_describe_backup_response, response);
    if (request->section < 0 || request->section >= BACKUP_SECTIONS || request->cursor < 0 ||
        (request->section != BACKUP_CLUSTERS && request->cluster_id.size <= 0) ||
        (request->section == BACKUP_PARTITIONS && uuid_is_zero(&request->topic_id))) {
        err_set(&page.text, "the request has an invalid section or cursor, or lacks a required id");
    } else {
        e = fill_page(&page, &CATALOG_SECTIONS[request->section]);
    }
    if (e != ERR_NONE) {
        wire_defaults(&wire_describe_backup_response, response);
        response->error_code = e == ERR_INVALID     ? KAFKA_INVALID_REQUEST
                               : e == ERR_NOT_FOUND ? KAFKA_RESOURCE_NOT_FOUND
                                                    : KAFKA_KAFKA_STORAGE_ERROR;
        response->error_message = wire_str(arena_strdup(arena, page.text.text));
    }
    response->default_access = (int8_t)local->default_access;
    response->key_prefix = wire_str(page.location.key_prefix);
    object_listing_free(&page.folders);
    arena_free(&page.shared_arena);
}
