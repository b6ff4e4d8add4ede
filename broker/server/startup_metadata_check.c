/* Checks that this build supports the metadata on disk. This precedes opening the log directories,
 * which already writes (lock file, clean shutdown file, recovery), so a rejected directory stays
 * byte for byte as it was.
 *
 * Happy path: a job reads the newest snapshot, the log after it and the bootstrap records -> every
 * record type is known, and the final feature levels are supported -> the start continues.
 *
 * Failure modes: unsupported or inaccessible metadata stops the node. The local
 * log may be stale, so unsupported feature levels are accepted if another controller reports newer,
 * supported ones. metadata_publisher.c checks again once the node has caught up. Only the records
 * before any damage are checked here. The quorum repairs the damage, or reports that it cannot. */
#include "broker/metadata/record_serde.h"
#include "broker/quorum/format/offline.h"
#include "broker/rpc/query_all_voters.h"
#include "broker/server/bootstrap_checkpoint.h"
#include "broker/server/metadata_compatibility.h"
#include "broker/server/server_internal.h"
#include "common/base/version.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/api_versions.h"

struct node_preflight {
    struct broker *broker;
    void (*then)(struct broker *broker);
    /* The callback that resumes shutdown once the metadata has been read, or NULL. */
    void (*on_stop)(struct broker *broker);
    char *dir;

    struct env_job job;
    struct env_queue *queue;
    enum err error;
    struct err_text text;
    bool snapshot_damaged;
    struct image *image;         /* A partial image; see is_inspected(). */
    int64_t last_feature_offset; /* The offset of the last FeatureLevelRecord. */
    /* Describes the first unsupported metadata record, or is empty if there is none. */
    struct err_text unsupported;
    struct bootstrap_records bootstrap;

    /* The query to the other controllers. NULL while the local metadata is being read. */
    struct voter_query *query;
    struct api_versions_request request;
    bool features_superseded;
};

/* Topics are left out of the image, because applying them would double the startup time. */
static bool is_inspected(const struct record_type *type, struct wire_in body)
{
    if (type->key == RECORD_CONFIG) {
        return wire_get_i8(&body) == IMAGE_RESOURCE_BROKER; /* for the blocked principals */
    }
    return type->key == RECORD_FEATURE_LEVEL || type->key == RECORD_BEGIN_TRANSACTION ||
           type->key == RECORD_END_TRANSACTION || type->key == RECORD_ABORT_TRANSACTION ||
           type->key == RECORD_USER_SCRAM_CREDENTIAL ||
           type->key == RECORD_REMOVE_USER_SCRAM_CREDENTIAL;
}

/* Checks that a metadata record has a supported type, and applies it to the partial image. */
static void inspect_record(void *ctx, const void *data, size_t size_bytes, int64_t offset)
{
    struct node_preflight *check = ctx;
    struct wire_in in = wire_in_of(data, size_bytes);
    const struct record_type *type = NULL;
    int16_t version = 0;
    struct err_text text;
    enum err error = record_get_frame(&in, &type, &version, &text);
    if (error == ERR_NONE && type->key == RECORD_FEATURE_LEVEL) {
        check->last_feature_offset = offset;
    }
    if (error == ERR_NONE && is_inspected(type, in)) {
        error = image_apply_record(check->image, NULL, data, size_bytes, offset, 0, 0, &text);
    }
    /* Report only the first record with an unsupported type or version. Malformed records are
     * ignored here, because they may be uncommitted. A committed one is reported later, when the
     * metadata log is replayed. */
    if (error == ERR_UNSUPPORTED && check->unsupported.text[0] == '\0') {
        check->unsupported = text;
    }
}

static void read_directory(struct env_job *job, struct env_fs *fs)
{
    struct node_preflight *check = CONTAINER_OF(job, struct node_preflight, job);
    check->error = quorum_inspect(fs, check->dir, inspect_record, check, NULL, &check->text);
    check->snapshot_damaged = check->error == ERR_CORRUPT;
    if (check->error == ERR_TRUNCATED || check->snapshot_damaged) {
        check->error = ERR_NONE;
    }
    bootstrap_read(fs, check->dir, &check->bootstrap);
}

/* Returns true if the metadata on disk is readable and supported. Otherwise stops the node and
 * returns false. */
static bool evaluate(struct node_preflight *check)
{
    struct broker *broker = check->broker;
    struct err_text source;
    err_set(&source, "the metadata in %s", check->dir);
    if (check->error != ERR_NONE && check->error != ERR_NOT_FOUND) {
        server_fail(broker, exit_code_for(check->error), "cannot read %s: %s", source.text,
                    check->text.text);
        return false;
    }
    if (!check->features_superseded &&
        !metadata_require_features(broker, check->image, source.text)) {
        return false;
    }
    if (check->unsupported.text[0] != '\0') {
        metadata_reject_record(broker, source.text, check->unsupported.text);
        return false;
    }
    bool has_features = image_feature_level(check->image, "metadata.version") > 0;
    broker->is_restart = has_features || check->snapshot_damaged;
    broker->sockets.startup_credentials =
        image_clone(has_features ? check->image : check->bootstrap.image);
    return bootstrap_apply(broker, &check->bootstrap, broker->is_restart);
}

static void finish(void *ctx)
{
    struct node_preflight *check = ctx;
    struct broker *broker = check->broker;
    bool passed = broker->phase == BROKER_STARTING && evaluate(check);
    void (*next)(struct broker *) = passed ? check->then : check->on_stop;
    startup_check_free(broker);
    if (next != NULL) {
        next(broker);
    }
}

/* Handles another controller's ApiVersions response. Returns true if its feature levels are
 * supported by this build and are at least as recent as those on the local disk. Their age is given
 * by finalized_features_epoch, which is a metadata log offset. */
static bool on_features(void *ctx, const struct voter *voter, const struct client_result *reply)
{
    struct node_preflight *check = ctx;
    const struct api_versions_response *response = reply->response;
    if (response == NULL) {
        env_warn(check->broker->env,
                 "cannot get the current feature levels from the controller at %s:%u: %s",
                 voter->host, voter->port, reply->error_message);
        return false;
    }
    bool superseded = response->error_code == KAFKA_NONE &&
                      response->finalized_features.count > 0 &&
                      response->finalized_features_epoch >= check->last_feature_offset;
    for (int32_t i = 0; superseded && i < response->finalized_features.count; i++) {
        const struct api_versions_response_finalized_feature *feature =
            &response->finalized_features.items[i];
        superseded = metadata_supports_feature(feature->name, feature->max_version_level);
    }
    check->features_superseded = superseded;
    return superseded;
}

static void on_directory_read(struct env_job *job)
{
    static const struct voter_query_events events = {.response = on_features, .done = finish};
    struct node_preflight *check = CONTAINER_OF(job, struct node_preflight, job);
    struct broker *broker = check->broker;
    env_queue_close(broker->env, check->queue);
    if (broker->phase != BROKER_STARTING || metadata_supports_features(check->image, NULL)) {
        finish(check);
        return;
    }
    wire_defaults(&wire_api_versions_request, &check->request);
    check->request.client_software_name = wire_str("barnabasd");
    check->request.client_software_version = wire_str(version_release());
    check->query = voter_query_new(broker->env, broker->settings, WIRE_API_VERSIONS,
                                   &check->request, &events, check);
}

void startup_check_begin(struct broker *broker, const char *dir,
                         void (*then)(struct broker *broker))
{
    struct node_preflight *check = mem_zalloc(sizeof *check);
    broker->preflight = check;
    check->broker = broker;
    check->then = then;
    check->dir = mem_strdup(dir);
    check->image = image_new();
    check->job.run = read_directory;
    check->job.done = on_directory_read;
    check->queue = env_queue_open(broker->env, ENV_WORKER_META);
    env_job_submit(broker->env, check->queue, &check->job);
}

bool startup_check_cancel(struct broker *broker, void (*on_stop)(struct broker *broker))
{
    if (broker->preflight != NULL && broker->preflight->query == NULL) {
        broker->preflight->on_stop = on_stop;
        return true;
    }
    startup_check_free(broker);
    return false;
}

void startup_check_free(struct broker *broker)
{
    struct node_preflight *check = broker->preflight;
    if (check != NULL) {
        voter_query_free(check->query);
        image_free(check->image);
        image_free(check->bootstrap.image);
        mem_free(check->dir);
        mem_free(check);
        broker->preflight = NULL;
    }
}
