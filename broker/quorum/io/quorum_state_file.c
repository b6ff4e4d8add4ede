/* Reads and atomically replaces quorum-state, Kafka's JSON election state file (KIP-595).
 *
 * The file's data_version equals kraft.version. Version 0 lists the static voters; version 1 adds
 * the directory ID of the candidate that received the vote.
 *
 * Kafka's fields have no checksum, so a flipped bit could change the epoch or the vote unnoticed.
 * The file therefore also holds two checksummed copies of the state, in a field that Kafka ignores.
 * Kafka's fields are read only from a file without that field. The field also holds the state of
 * old_copy.h, twice.
 *
 * Failure modes: a file that differs from the known state is written again. If startup cannot
 * recover the state, the node does not vote until it knows an epoch in which it cannot have voted
 * (quorum_recover_lost_vote). The file stays unchanged until then, for the next startup to find. */
#include <jansson.h>

#include "broker/log/set_aside/set_aside.h"
#include "broker/quorum/io/io.h"
#include "broker/quorum/state/peer_table.h"
#include "common/base/crc32c.h"

static const char copies_field[] = "barnabasCopies";
static const char copy_prefix[] = "state/";
static const char old_copy_prefix[] = "replicated/";

/* Appends "state/EPOCH/LEADER/VOTED/DIRECTORY/CRC". The CRC-32C covers the text before it. */
static void format_copy(const struct quorum_election *state, struct bytes *out)
{
    size_t start = out->size;
    bytes_printf(out, "%s%" PRId32 "/%" PRId32 "/%" PRId32 "/%s/", copy_prefix, state->epoch,
                 state->leader_id, state->voted_id, UUID_TEXT(&state->voted_directory_id));
    bytes_printf(out, "%08" PRIx32, crc32c(out->data + start, out->size - start));
}

/* Parses the copy at the start of `data`. Returns false unless it is intact. */
static bool parse_copy(const uint8_t *data, size_t size, struct quorum_election *state)
{
    char text[96] = "";
    memcpy(text, data, size < sizeof text ? size : sizeof text - 1);
    if (strncmp(text, copy_prefix, strlen(copy_prefix)) != 0) {
        return false;
    }
    char *at = text + strlen(copy_prefix);
    int32_t *numbers[] = {&state->epoch, &state->leader_id, &state->voted_id};
    for (size_t i = 0; i < ARRAY_LENGTH(numbers); i++) {
        *numbers[i] = (int32_t)strtol(at, &at, 10);
        if (*at++ != '/') {
            return false;
        }
    }
    char directory[UUID_TEXT_BYTES];
    snprintf(directory, sizeof directory, "%.22s", at);
    if (state->epoch < 0 || !uuid_parse(directory, &state->voted_directory_id)) {
        return false;
    }
    LOCAL_BYTES(expected);
    format_copy(state, &expected);
    return expected.size <= size && memcmp(expected.data, data, expected.size) == 0;
}

/* Searches the raw bytes, because damage elsewhere may have made the JSON invalid. */
static bool find_intact_copy(const struct bytes *content, struct quorum_election *state)
{
    for (size_t at = 0; at < content->size; at++) {
        if (parse_copy(content->data + at, content->size - at, state)) {
            return true;
        }
    }
    return false;
}

/* Appends "replicated/OFFSET/DETECTED/CRC". */
static void format_old_copy(const struct quorum_old_copy *state, struct bytes *out)
{
    size_t start = out->size;
    bytes_printf(out, "%s%" PRId64 "/%d/", old_copy_prefix, state->replicated_end,
                 state->is_detected);
    bytes_printf(out, "%08" PRIx32, crc32c(out->data + start, out->size - start));
}

/* Returns the first intact value, or the state of a node that knows nothing. */
static struct quorum_old_copy parse_old_copy(const struct bytes *content)
{
    for (size_t at = 0; at < content->size; at++) {
        char text[64] = "";
        memcpy(text, content->data + at, MIN(content->size - at, sizeof text - 1));
        if (strncmp(text, old_copy_prefix, strlen(old_copy_prefix)) != 0) {
            continue;
        }
        char *end = NULL;
        struct quorum_old_copy state = {.replicated_end =
                                            strtoll(text + strlen(old_copy_prefix), &end, 10)};
        state.is_detected = strncmp(end, "/1", 2) == 0;
        LOCAL_BYTES(expected);
        format_old_copy(&state, &expected);
        if (strncmp(text, (const char *)expected.data, expected.size) == 0) {
            return state;
        }
    }
    return (struct quorum_old_copy){0};
}

static void format_kafka_fields(const struct quorum *quorum, const struct quorum_election *state,
                                struct bytes *out)
{
    if (quorum_kraft_version(quorum) > 0) {
        bytes_printf(out,
                     "{\"leaderId\":%" PRId32 ",\"leaderEpoch\":%" PRId32 ",\"votedId\":%" PRId32
                     ",\"votedDirectoryId\":\"%s\",\"data_version\":1",
                     state->leader_id, state->epoch, state->voted_id,
                     UUID_TEXT(&state->voted_directory_id));
        return;
    }
    bytes_printf(out,
                 "{\"clusterId\":\"\",\"leaderId\":%" PRId32 ",\"leaderEpoch\":%" PRId32
                 ",\"votedId\":%" PRId32 ",\"appliedOffset\":0,\"currentVoters\":[",
                 state->leader_id, state->epoch, state->voted_id);
    int listed = 0;
    FOR_EACH_VOTER(quorum, i) {
        bytes_printf(out, "%s{\"voterId\":%" PRId32 "}", listed++ == 0 ? "" : ",",
                     quorum->peers[i].voter.id);
    }
    bytes_printf(out, "],\"data_version\":0");
}

static void format_state(const struct quorum *quorum, const struct quorum_election *state,
                         struct bytes *out)
{
    out->size = 0;
    format_kafka_fields(quorum, state, out);
    bytes_printf(out, ",\"%s\":[\"", copies_field);
    format_copy(state, out);
    bytes_printf(out, "\",\"");
    format_copy(state, out);
    bool has_old_copy_state = quorum->old_copy.replicated_end > 0 || quorum->old_copy.is_detected;
    for (int i = 0; has_old_copy_state && i < 2; i++) {
        bytes_printf(out, "\",\"");
        format_old_copy(&quorum->old_copy, out);
    }
    bytes_printf(out, "\"]}");
}

/* Reads the JSON field `name` into `out`, or stores `fallback` if it is absent. Returns false if
 * the field is not an int32, or if it is required and absent. */
static bool get_int(const json_t *object, const char *name, bool required, int32_t fallback,
                    int32_t *out)
{
    const json_t *value = json_object_get(object, name);
    *out = fallback;
    if (value == NULL) {
        return !required;
    }
    if (!json_is_integer(value)) {
        return false;
    }
    json_int_t number = json_integer_value(value);
    *out = (int32_t)number;
    return number >= INT32_MIN && number <= INT32_MAX;
}

static bool get_directory(const json_t *object, struct uuid *out)
{
    const json_t *value = json_object_get(object, "votedDirectoryId");
    *out = uuid_zero();
    return value == NULL || (json_is_string(value) && uuid_parse(json_string_value(value), out));
}

static enum err parse_state(const struct bytes *content, struct quorum_election *state,
                            struct err_text *text)
{
    if (find_intact_copy(content, state)) {
        return ERR_NONE;
    }
    json_error_t why;
    json_t *root =
        json_loadb((const char *)content->data, content->size, JSON_REJECT_DUPLICATES, &why);
    if (root == NULL) {
        return ERR_FAIL(text, ERR_CORRUPT, "invalid JSON: %s (line %d)", why.text, why.line);
    }
    int32_t version = -1;
    enum err error = ERR_NONE;
    if (json_object_get(root, copies_field) != NULL) {
        error = ERR_FAIL(text, ERR_CORRUPT, "neither copy of the state matches its checksum");
    } else if (!json_is_object(root) || !get_int(root, "data_version", true, -1, &version)) {
        error = ERR_FAIL(text, ERR_CORRUPT, "data_version is missing or not a number");
    } else if (version < 0 || version > 1) {
        err_set(text, "data_version is %" PRId32 ", but only 0 and 1 are supported", version);
        error = ERR_UNSUPPORTED;
    } else if (!get_int(root, "leaderEpoch", true, -1, &state->epoch) || state->epoch < 0 ||
               !get_int(root, "leaderId", false, -1, &state->leader_id) ||
               !get_int(root, "votedId", false, -1, &state->voted_id)) {
        err_set(text, "leaderEpoch, leaderId or votedId is not a number or is out of range");
        error = ERR_CORRUPT;
    }
    if (error == ERR_NONE && !get_directory(root, &state->voted_directory_id)) {
        error = ERR_FAIL(text, ERR_CORRUPT, "votedDirectoryId is not a valid UUID");
    }
    json_decref(root);
    return error;
}

/* Writes file->content again, unless the file has exactly that content. */
static enum err check_file(struct quorum_state_file *file, struct env_fs *fs)
{
    struct env_file *handle = NULL;
    AUTO_FREE uint8_t *found = mem_alloc(file->content.size + 1);
    size_t size = 0;
    enum err error = env_fs_open(fs, file->path, ENV_OPEN_DIRECT, &handle, NULL);
    if (error == ERR_NONE) {
        error = env_fs_read(fs, handle, found, file->content.size + 1, 0, &size, NULL);
    }
    file->rewritten = error != ERR_NONE || size != file->content.size ||
                      memcmp(found, file->content.data, size) != 0;
    env_file_unref(handle);
    return file->rewritten
               ? env_fs_replace(fs, file->path, file->content.data, file->content.size, &file->text)
               : ERR_NONE;
}

static void run_job(struct env_job *job, struct env_fs *fs)
{
    struct quorum_state_file *file = CONTAINER_OF(job, struct quorum_state_file, job);
    if (file->io == STATE_FILE_READING) {
        file->error =
            env_fs_read_file(fs, file->path, QUORUM_STATE_BYTES_MAX, &file->content, &file->text);
    } else if (file->io == STATE_FILE_CHECKING) {
        file->error = check_file(file, fs);
    } else {
        file->error =
            env_fs_replace(fs, file->path, file->content.data, file->content.size, &file->text);
    }
}

static void on_read_done(struct quorum *quorum)
{
    struct quorum_state_file *file = &quorum->state_file;
    struct quorum_election found;
    if (file->error == ERR_NONE) {
        quorum->old_copy = parse_old_copy(&file->content);
        file->error = parse_state(&file->content, &found, &file->text);
        err_wrap(&file->text, "%s", file->path);
    }
    file->existed = file->error == ERR_NONE;
    file->unreadable = file->error == ERR_CORRUPT || file->error == ERR_TOO_LARGE;
    if (file->unreadable) {
        env_error(quorum->env, "quorum: the election state is lost: %s", file->text.text);
    } else if (!file->existed && file->error != ERR_NOT_FOUND) {
        quorum_fail(quorum, file->error, &file->text);
        return;
    }
    file->content.size = 0;
    if (file->existed) {
        format_state(quorum, &found, &file->content);
    } else {
        found = (struct quorum_election){.leader_id = -1, .voted_id = -1};
    }
    ASSERT(found.epoch >= 0 && !file->loaded);
    file->durable = found;
    quorum->election = found;
    file->loaded = true;
    file->on_loaded(quorum);
    quorum_state_file_recheck(quorum);
}

static void submit_job(struct quorum *quorum, enum state_file_io io)
{
    struct quorum_state_file *file = &quorum->state_file;
    ASSERT(file->io == STATE_FILE_IDLE);
    file->io = io;
    file->error = ERR_NONE;
    file->text.text[0] = '\0';
    env_job_submit(quorum->env, file->queue, &file->job);
}

static void begin_write(struct quorum *quorum)
{
    struct quorum_state_file *file = &quorum->state_file;
    file->dirty = false;
    file->writing = quorum->election;
    file->writing_sequence = file->latest_sequence;
    format_state(quorum, &file->writing, &file->content);
    submit_job(quorum, STATE_FILE_WRITING);
}

void quorum_state_file_recheck(struct quorum *quorum)
{
    struct quorum_state_file *file = &quorum->state_file;
    if (file->io == STATE_FILE_IDLE && file->content.size > 0 && !file->disk_full &&
        !quorum->failed) {
        submit_job(quorum, STATE_FILE_CHECKING);
    }
}

static void on_check_done(struct quorum *quorum)
{
    struct quorum_state_file *file = &quorum->state_file;
    if (file->error != ERR_NONE) {
        env_warn(quorum->env, "quorum: cannot repair quorum-state; retrying later: %s",
                 file->text.text);
    } else if (file->rewritten) {
        env_warn(quorum->env,
                 "quorum: %s was damaged or written by another program, and has been rewritten",
                 file->path);
    }
    if (file->dirty) {
        begin_write(quorum);
    }
}

static void on_job_done(struct env_job *job)
{
    struct quorum_state_file *file = CONTAINER_OF(job, struct quorum_state_file, job);
    struct quorum *quorum = CONTAINER_OF(file, struct quorum, state_file);
    ASSERT(file->io != STATE_FILE_IDLE);
    enum state_file_io io = file->io;
    file->io = STATE_FILE_IDLE;
    if (quorum->closing) {
        quorum_try_finish_close(quorum);
        return;
    }
    if (io == STATE_FILE_READING) {
        on_read_done(quorum);
        return;
    }
    if (io == STATE_FILE_CHECKING) {
        on_check_done(quorum);
        return;
    }
    if (file->error == ERR_NO_SPACE) {
        if (!file->disk_full) {
            env_error(quorum->env,
                      "the disk is full: this node cannot vote or become leader until "
                      "quorum-state is written; retrying every second: %s",
                      file->text.text);
        }
        set_aside_on_failed_write(quorum->dir);
        file->disk_full = true;
        file->dirty = false;
        env_timer_after(quorum->env, &file->retry, 1000);
        return;
    }
    if (file->error != ERR_NONE) {
        err_wrap(&file->text, "cannot write the quorum state");
        quorum_fail(quorum, file->error, &file->text);
        return;
    }
    file->disk_full = false;
    ASSERT(file->writing.epoch >= file->durable.epoch);
    file->durable = file->writing;
    file->durable_sequence = file->writing_sequence;
    if (file->dirty) {
        begin_write(quorum);
    }
    file->on_persisted(quorum);
}

static void retry_write(struct env_timer *timer)
{
    struct quorum_state_file *file = CONTAINER_OF(timer, struct quorum_state_file, retry);
    if (file->io == STATE_FILE_IDLE) {
        begin_write(CONTAINER_OF(file, struct quorum, state_file));
    }
}

void quorum_state_file_open(struct quorum *quorum, quorum_done_fn *on_loaded,
                            quorum_done_fn *on_persisted)
{
    struct quorum_state_file *file = &quorum->state_file;
    file->on_loaded = on_loaded;
    file->on_persisted = on_persisted;
    file->job.run = run_job;
    file->job.done = on_job_done;
    file->queue = env_queue_open(quorum->env, ENV_WORKER_META);
    int size = snprintf(file->path, sizeof file->path, "%s/%s-0/quorum-state",
                        log_dir_path(quorum->dir), QUORUM_TOPIC);
    ASSERT(size > 0 && (size_t)size < sizeof file->path);
    file->retry.fire = retry_write;
    submit_job(quorum, STATE_FILE_READING);
}

void quorum_state_file_write(struct quorum *quorum)
{
    quorum->state_file.latest_sequence++;
    quorum_state_file_refresh(quorum);
}

void quorum_state_file_refresh(struct quorum *quorum)
{
    struct quorum_state_file *file = &quorum->state_file;
    if (!quorum->voting_enabled) {
        /* This node has lost its earlier votes and may not vote yet. Do not write the file,
         * because after a restart a valid file would allow the node to vote. */
        file->durable = quorum->election;
        file->durable_sequence = file->latest_sequence;
        return;
    }
    if (file->io != STATE_FILE_IDLE) {
        file->dirty = true;
        return;
    }
    begin_write(quorum);
}

void quorum_check_state_file(const struct quorum_state_file *file)
{
    ASSERT(file->loaded && file->durable_sequence <= file->latest_sequence);
    ASSERT(!file->dirty || file->io != STATE_FILE_IDLE);
}
