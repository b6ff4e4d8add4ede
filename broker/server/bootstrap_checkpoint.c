
#include "broker/server/bootstrap_checkpoint.h"

#include "broker/server/metadata_compatibility.h"
#include "broker/server/server_internal.h"

enum { FILE_BYTES_MAX = 1 << 20 };

static void read_file(struct env_fs *fs, const char *dir, const char *name,
                      struct bootstrap_records *out)
{
    LOCAL_BYTES(content);
    snprintf(out->path, sizeof out->path, "%s/%s", dir, name);
    image_free(out->image);
    out->image = image_new();
    out->error = env_fs_read_file(fs, out->path, FILE_BYTES_MAX, &content, &out->text);
    if (out->error == ERR_NONE) {
        out->error = image_apply_batches(out->image, NULL, content.data, content.size, &out->text);
    }
}

static bool lacks_metadata_version(const struct bootstrap_records *records)
{
    return records->error == ERR_NONE &&
           image_feature_level(records->image, "metadata.version") == 0;
}

void bootstrap_read(struct env_fs *fs, const char *dir, struct bootstrap_records *out)
{
    read_file(fs, dir, QUORUM_TOPIC "-0/00000000000000000000-0000000000.checkpoint", out);
    /* Fall back to bootstrap.checkpoint if the snapshot at offset 0 is missing or contains only the
     * initial voters (KIP-853). */
    if (out->error == ERR_NOT_FOUND || lacks_metadata_version(out)) {
        read_file(fs, dir, "bootstrap.checkpoint", out);
    }
    if (lacks_metadata_version(out)) {
        out->error = ERR_INVALID;
        err_set(
            &out->text,
            "the bootstrap checkpoint file sets no metadata.version; format the directory again");
    }
}

bool bootstrap_apply(struct broker *broker, const struct bootstrap_records *records,
                     bool superseded)
{
    struct err_text cause = records->text;
    enum err error = records->error;
    if (error == ERR_NONE && !metadata_supports_features(records->image, &cause)) {
        error = ERR_UNSUPPORTED;
    }
    if (error == ERR_NOT_FOUND || (error == ERR_UNSUPPORTED && superseded)) {
        return true;
    }
    if (error == ERR_UNSUPPORTED) {
        server_fail(broker, BROKER_EXIT_REFUSED,
                    "%s would create a cluster with unsupported metadata: %s. Format an empty "
                    "directory with `barnabasd format --cluster-id ID` and use that instead",
                    records->path, cause.text);
        return false;
    }
    if (error != ERR_NONE && superseded) {
        env_warn(broker->env,
                 "cannot read %s: %s. Only a new cluster needs this file, so you may delete it",
                 records->path, cause.text);
        return true;
    }
    if (error != ERR_NONE) {
        server_fail(broker, exit_code_for(error),
                    "cannot read %s: %s. Delete this file if the cluster already exists; otherwise "
                    "empty the directory and format it again",
                    records->path, cause.text);
        return false;
    }
    broker->bootstrap = image_clone(records->image);
    return true;
}
