/* Loads the metadata image from a KRaft snapshot, and writes new snapshots of the image. */
#include "broker/server/metadata_compatibility.h"
#include "broker/server/server_internal.h"
#include "broker/server/quorum_recovery.h"

void metadata_snapshot_load(void *ctx, const struct quorum_snapshot_chunk *part)
{
    struct broker *broker = ctx;
    struct err_text text = {""};
    if (part->first) {
        image_free(broker->loading);
        broker->loading = image_new();
    }
    ASSERT(broker->loading != NULL);
    enum err error =
        image_apply_batches(broker->loading, NULL, part->batches, part->size_bytes, &text);
    if (error == ERR_UNSUPPORTED) {
        metadata_reject_record(broker, "the cluster's metadata snapshot", text.text);
        return;
    }
    if (error != ERR_NONE) {
        server_fail(broker, BROKER_EXIT_FAILED,
                    "cannot load the metadata snapshot up to offset %lld: %s",
                    (long long)part->last_offset, text.text);
        return;
    }
    /* A running broker deletes the replicas that a new image lacks, but recovered metadata may be
     * older than they are. A starting broker keeps them as strays. */
    if (part->last && broker->publishing && broker->replicas != NULL &&
        (int64_t)part->epoch - image_epoch(broker->image) >= QUORUM_RECOVERY_EPOCH_GAP) {
        server_fail(broker, BROKER_EXIT_FAILED,
                    "the metadata quorum was recovered while this broker was running; start the "
                    "broker again, and it keeps the replicas that the recovered metadata lacks as "
                    "-stray directories");
        return;
    }
    if (part->last) {
        image_set_position(broker->loading, part->last_offset, part->epoch, part->timestamp_ms);
        env_info(broker->env, "loaded a metadata snapshot up to offset %lld",
                 (long long)part->last_offset);
        metadata_publisher_install(broker, broker->loading);
        broker->loading = NULL;
    }
}

static enum err write_image(const void *state,
                            enum err (*put)(void *to, const void *record, size_t size_bytes),
                            void *to)
{
    return image_write(state, put, to);
}

static void release_image(void *state)
{
    image_free(state);
}

void metadata_snapshot_write(void *ctx)
{
    struct broker *broker = ctx;
    /* Skip the snapshot during a metadata transaction, after a fatal error, or if a feature is
     * unsupported. In those cases the image may be missing records that are in the metadata log. */
    if (image_in_transaction(broker->image) || broker->exit_code != BROKER_EXIT_OK ||
        !metadata_supports_features(broker->image, NULL)) {
        return;
    }
    if (image_offset(broker->image) + 1 != quorum_delivered_offset(broker->quorum)) {
        /* The node is stopping while it applies a batch in slices. */
        ASSERT(broker->publication != NULL);
        return;
    }
    struct quorum_snapshot_source source = {
        .write = write_image,
        .release = release_image,
        .state = image_clone(broker->image),
        .timestamp_ms = image_timestamp_ms(broker->image),
    };
    quorum_snapshot(broker->quorum, &source);
}
