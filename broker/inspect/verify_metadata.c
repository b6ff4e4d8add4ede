/* Checks the files that only the metadata log has: its snapshots. */
#include "broker/inspect/verify_internal.h"
#include "broker/quorum/format/snapshot.h"
#include "common/base/guides.h"

const char verify_metadata_remedy[] =
    "start every controller. The node copies the metadata from one that has it; if none does, "
    "see " GUIDE_DAMAGED_METADATA ". Check the disk.";

static void verify_snapshot(struct verify *v, struct verify_file file, const char *remedy)
{
    int64_t size = 0;
    struct env_file *handle = verify_open(v, file, &size);
    if (handle == NULL) {
        return;
    }
    struct err_text text = {""};
    enum err e = snapshot_check(v->fs, handle, size, &text);
    env_file_unref(handle);
    if (e == ERR_CORRUPT) {
        verify_report(v, INSPECT_DAMAGED, file, remedy, "%s", text.text);
    } else if (e != ERR_NONE) {
        verify_report(v, INSPECT_FAILED, file, NULL, "%s", text.text);
    }
}

void verify_bootstrap_checkpoint(struct verify *v)
{
    struct verify_file file = {NULL, "bootstrap.checkpoint"};
    struct env_file *handle = NULL;
    AUTO_FREE char *path = verify_path(v, file);
    if (env_fs_open(v->fs, path, ENV_OPEN_READ, &handle, NULL) != ERR_NOT_FOUND) {
        verify_snapshot(v, file,
                        "the file matters only until the cluster has elected its first "
                        "controller. After that, remove it; before, format the node again.");
    }
    env_file_unref(handle);
}

int64_t verify_metadata_files(struct verify *v, const char *partition, const struct listing *files)
{
    int64_t end_offset = 0;
    for (size_t i = 0; i < files->count; i++) {
        struct quorum_snapshot_id id;
        bool is_partial = false;
        if (snapshot_name_parse(files->names[i], &id, &is_partial) && !is_partial) {
            verify_snapshot(v, (struct verify_file){partition, files->names[i]},
                            verify_metadata_remedy);
            end_offset = id.end_offset;
        }
    }
    return end_offset;
}
