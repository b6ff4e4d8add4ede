#include "broker/quorum/state/divergence_check.h"

#include "broker/quorum/state/old_copy.h"
#include "common/base/runbooks.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/begin_quorum_epoch.h"
#include "common/wire/messages/quorum_commit_mark.h"
#include "common/wire/messages/vote.h"

enum { REFUSAL_LASTS_MS = 10000, ERROR_INTERVAL_MS = 30000 };

/* Where the messages of one API have their fields. */
static const struct marked_api {
    int16_t api_key;
    const struct wire_message *response;
    size_t request_cluster_id;
    size_t request_mark;
    size_t response_mark;
    size_t response_error_code;
} marked_apis[] = {
#define MARKED_API(key, name)                                                                      \
    {                                                                                              \
        key, &wire_##name##_response, offsetof(struct name##_request, cluster_id),                 \
            offsetof(struct name##_request, commit_mark),                                          \
            offsetof(struct name##_response, commit_mark),                                         \
            offsetof(struct name##_response, error_code)                                           \
    }
    MARKED_API(WIRE_FETCH, fetch),
    MARKED_API(WIRE_VOTE, vote),
    MARKED_API(WIRE_BEGIN_QUORUM_EPOCH, begin_quorum_epoch),
#undef MARKED_API
};

#define FIELD_AT(type, message, position) (*(type *)(void *)((char *)(message) + (position)))
#define CONST_FIELD_AT(type, message, position)                                                    \
    (*(const type *)(const void *)((const char *)(message) + (position)))

static const struct marked_api *find_api(int16_t api_key)
{
    return ARRAY_FIND(api, marked_apis, ARRAY_LENGTH(marked_apis), api->api_key == api_key);
}

static struct wire_bytes encode_mark(struct quorum *quorum, struct commit_mark mark,
                                     bool is_refusal)
{
    struct quorum_commit_mark field = {.epoch = mark.epoch,
                                       .offset = mark.offset,
                                       .epoch_offset = mark.epoch_offset,
                                       .epoch_crc = mark.epoch_crc,
                                       .unlisted_epoch = mark.unlisted.epoch,
                                       .unlisted_offset = mark.unlisted.offset,
                                       .unlisted_crc = mark.unlisted.crc,
                                       .is_refusal = is_refusal};
    int32_t voter_ids[QUORUM_VOTERS_MAX];
    old_copy_fill_mark(quorum, &field, voter_ids);
    struct wire_out *out = &quorum->divergence_check.encoded;
    out->bytes.size = 0;
    enum err error = wire_encode(&wire_quorum_commit_mark, 0, &field, out);
    ASSERT(error == ERR_NONE);
    return (struct wire_bytes){out->bytes.data, (int32_t)out->bytes.size};
}

/* An absent or invalid field yields an empty mark, which contradicts no log. */
static struct quorum_commit_mark decode_mark(struct arena *arena, struct wire_bytes field)
{
    struct quorum_commit_mark mark;
    struct wire_in in = wire_in_of(field.data, field.size > 0 ? (size_t)field.size : 0);
    bool is_valid =
        field.size > 0 && wire_decode(&wire_quorum_commit_mark, 0, &in, &mark, arena) == ERR_NONE;
    if (!is_valid) {
        wire_defaults(&wire_quorum_commit_mark, &mark);
    }
    return mark;
}

static bool is_contradicted(const struct quorum *quorum, struct commit_mark own,
                            const struct quorum_commit_mark *mark)
{
    struct commit_mark theirs = {mark->epoch,
                                 mark->offset,
                                 mark->epoch_offset,
                                 mark->epoch_crc,
                                 {mark->unlisted_epoch, mark->unlisted_offset, mark->unlisted_crc}};
    return epoch_table_contradicts(&quorum->voter_history.epochs, own, theirs);
}

static struct err_text compare_marks(struct commit_mark own,
                                     const struct quorum_commit_mark *theirs)
{
    struct err_text text;
    err_set(&text,
            "its last committed record has offset %" PRId64 " and epoch %" PRId32
            ", this node's has offset %" PRId64 " and epoch %" PRId32
            ", and the two logs differ before that",
            theirs->offset, theirs->epoch, own.offset, own.epoch);
    return text;
}

struct wire_bytes divergence_check_field(struct quorum *quorum, struct commit_mark own)
{
    return encode_mark(quorum, own, false);
}

bool divergence_check_contradicts(const struct quorum *quorum, struct commit_mark own,
                                  struct wire_bytes field)
{
    LOCAL_ARENA(arena);
    struct quorum_commit_mark theirs = decode_mark(&arena, field);
    return is_contradicted(quorum, own, &theirs);
}

static void put_mark(struct quorum *quorum, struct commit_mark own, struct api_call *call,
                     const struct marked_api *api, bool is_refusal)
{
    struct wire_bytes mark = encode_mark(quorum, own, is_refusal);
    mark.data = memcpy(arena_alloc(call->arena, (size_t)mark.size), mark.data, (size_t)mark.size);
    FIELD_AT(struct wire_bytes, call->response, api->response_mark) = mark;
}

bool divergence_check_request(struct quorum *quorum, struct commit_mark own, struct api_call *call)
{
    const struct marked_api *api = find_api(call->api_key);
    if (api == NULL ||
        !wire_str_is(CONST_FIELD_AT(struct wire_str, call->request, api->request_cluster_id),
                     quorum->config.cluster_id)) {
        return true;
    }
    LOCAL_ARENA(arena);
    struct quorum_commit_mark theirs =
        decode_mark(&arena, CONST_FIELD_AT(struct wire_bytes, call->request, api->request_mark));
    if (!is_contradicted(quorum, own, &theirs)) {
        return true;
    }
    if (logger_limit_is_first(&quorum->divergence_check.request_error, env_now_ms(quorum->env),
                              ERROR_INTERVAL_MS)) {
        env_error(quorum->env,
                  "quorum: rejecting the requests of a node with diverged metadata: %s. "
                  "Either that node or this quorum has started without its disk or from an old "
                  "copy. That node logs the remedy",
                  compare_marks(own, &theirs).text);
    }
    quorum->divergence_check.rejected_until_ms = env_now_ms(quorum->env) + REFUSAL_LASTS_MS;
    wire_defaults(api->response, call->response);
    FIELD_AT(int16_t, call->response, api->response_error_code) = KAFKA_INCONSISTENT_CLUSTER_ID;
    put_mark(quorum, own, call, api, true);
    return false;
}

void divergence_check_add_mark(struct quorum *quorum, struct commit_mark own, struct api_call *call)
{
    const struct marked_api *api = find_api(call->api_key);
    if (api != NULL && FIELD_AT(int16_t, call->response, api->response_error_code) == KAFKA_NONE) {
        put_mark(quorum, own, call, api, false);
    }
}

bool quorum_is_divergence_refusal(int16_t api_key, const void *response)
{
    const struct marked_api *api = find_api(api_key);
    LOCAL_ARENA(arena);
    return api != NULL &&
           decode_mark(&arena, CONST_FIELD_AT(struct wire_bytes, response, api->response_mark))
               .is_refusal;
}

bool divergence_check_response(struct quorum *quorum, struct commit_mark own,
                               struct quorum_peer *peer, const void *response)
{
    const struct marked_api *api = find_api(peer->api_key);
    if (api == NULL) {
        return true;
    }
    LOCAL_ARENA(arena);
    struct quorum_commit_mark theirs =
        decode_mark(&arena, CONST_FIELD_AT(struct wire_bytes, response, api->response_mark));
    if (!theirs.is_refusal && !is_contradicted(quorum, own, &theirs)) {
        old_copy_on_response(quorum, peer, &theirs);
        return true;
    }
    divergence_check_report(quorum, peer, compare_marks(own, &theirs).text);
    return false;
}

void divergence_check_report(struct quorum *quorum, const struct quorum_peer *peer,
                             const char *evidence)
{
    struct quorum_divergence_check *check = &quorum->divergence_check;
    int64_t now_ms = env_now_ms(quorum->env);
    if (logger_limit_is_first(&check->response_error, now_ms, ERROR_INTERVAL_MS)) {
        env_error(quorum->env,
                  "quorum: refusing the controller at %s:%u, which has diverged metadata: "
                  "%s. One side has started without its disks or from old copies. Stop that side, "
                  "and mount its disks; this node then continues by itself. If the controllers' "
                  "disks are lost, stop all nodes and run `barnabasd recover-quorum` "
                  "(" RUNBOOK_LOST_QUORUM ")",
                  peer->voter.host, peer->voter.port, evidence);
    }
    check->refused_until_ms = now_ms + REFUSAL_LASTS_MS;
}
