/* Reads and atomically replaces quorum-state, Kafka's JSON election state file (KIP-595).
 *
 * The file's data_version equals kraft.version. Version 0 lists the static voters; version 1 adds
 * the directory ID of the candidate that received the vote. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include <jansson.h>

#include "broker/quorum/quorum_internal.h"

static void format_state(const struct quorum *quorum, const struct quorum_election *state,
                         struct bytes *out)
{
    if (quorum_kraft_version(quorum) > 0) {
        char directory[UUID_TEXT_BYTES];
        bytes_printf(out,
                     "{\"leaderId\":%" PRId32 ",\"leaderEpoch\":%" PRId32 ",\"votedId\":%" PRId32
                     ",\"votedDirectoryId\":\"%s\",\"data_version\":1}",
                     state->leader_id, state->epoch, state->voted_id,
                     uuid_format(&state->voted_directory_id, directory));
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
    bytes_printf(out, "],\"data_version\":0}");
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

static enum err parse_state(const char *json, size_t size, struct quorum_election *state,
                            struct err_text *text)
{
    json_error_t why;
    json_t *root = json_loadb(json, size, JSON_REJECT_DUPLICATES, &why);
    if (root == NULL) {
        err_set(text, "invalid JSON: %s (line %d)", why.text, why.line);
        return ERR_CORRUPT;
    }
    int32_t version = -1;
    enum err error = ERR_NONE;
    if (!json_is_object(root) || !get_int(root, "data_version", true, -1, &version)) {
        err_set(text, "data_version is missing or not a number");
        error = ERR_CORRUPT;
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
        err_set(text, "votedDirectoryId is not a valid UUID");
        error = ERR_CORRUPT;
    }
    json_decref(root);
    return error;
}

static void run_job(struct env_job *job, struct env_fs *fs)
{
    struct quorum_state_file *file = CONTAINER_OF(job, struct quorum_state_file, job);
    if (file->io == STATE_FILE_READING) {
        file->error =
            env_fs_read_file(fs, file->path, QUORUM_STATE_BYTES_MAX, &file->content, &file->text);
    } else {
        file->error =
            env_fs_replace(fs, file->path, file->content.data, file->content.size, &file->text);
    }
}

static void on_read_done(struct quorum *quorum)
{
    struct quorum_state_file *file = &quorum->state_file;
    struct quorum_election found = {.leader_id = -1, .voted_id = -1};
    if (file->error == ERR_NONE) {
        file->error =
            parse_state((const char *)file->content.data, file->content.size, &found, &file->text);
        err_wrap(&file->text, "%s", file->path);
    } else if (file->error == ERR_NOT_FOUND) {
        file->error = ERR_NONE; /* a new or wiped node has no state file */
    }
    if (file->error != ERR_NONE) {
        quorum_fail(quorum, file->error, &file->text);
        return;
    }
    ASSERT(found.epoch >= 0 && !file->loaded);
    file->existed = file->content.size > 0;
    file->durable = found;
    quorum->election = found;
    file->loaded = true;
    quorum_on_state_loaded(quorum);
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
    file->content.size = 0;
    format_state(quorum, &file->writing, &file->content);
    submit_job(quorum, STATE_FILE_WRITING);
}

static void on_job_done(struct env_job *job)
{
    struct quorum_state_file *file = CONTAINER_OF(job, struct quorum_state_file, job);
    struct quorum *quorum = CONTAINER_OF(file, struct quorum, state_file);
    ASSERT(file->io != STATE_FILE_IDLE);
    bool was_read = file->io == STATE_FILE_READING;
    file->io = STATE_FILE_IDLE;
    if (quorum->closing) {
        quorum_try_finish_close(quorum);
        return;
    }
    if (was_read) {
        on_read_done(quorum);
        return;
    }
    if (file->error == ERR_NO_SPACE) {
        if (!file->disk_full) {
            logger_error(env_logger(quorum->env),
                         "the disk is full: this node cannot vote or become leader until "
                         "quorum-state is written; retrying every second: %s",
                         file->text.text);
        }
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
    quorum_on_state_persisted(quorum);
}

static void retry_write(struct env_timer *timer)
{
    struct quorum_state_file *file = CONTAINER_OF(timer, struct quorum_state_file, retry);
    if (file->io == STATE_FILE_IDLE) {
        begin_write(CONTAINER_OF(file, struct quorum, state_file));
    }
}

void quorum_state_file_open(struct quorum *quorum)
{
    struct quorum_state_file *file = &quorum->state_file;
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
    struct quorum_state_file *file = &quorum->state_file;
    file->latest_sequence++;
    if (!quorum->voting_enabled) {
        /* This node started with an empty disk and may not vote yet. Do not create the quorum-state
         * file, because after a restart its presence would allow the node to vote. */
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

void quorum_state_file_close(struct quorum *quorum)
{
    struct quorum_state_file *file = &quorum->state_file;
    env_timer_cancel(quorum->env, &file->retry);
    if (file->io == STATE_FILE_IDLE && file->queue != NULL) {
        env_queue_close(quorum->env, file->queue);
        file->queue = NULL;
    }
}

void quorum_check_state_file(const struct quorum_state_file *file)
{
    ASSERT(file->loaded && file->durable_sequence <= file->latest_sequence);
    ASSERT(!file->dirty || file->io == STATE_FILE_WRITING);
}
