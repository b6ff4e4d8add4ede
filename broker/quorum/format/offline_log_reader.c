/* Reads the metadata records of the newest snapshot and the log segments directly from disk,
 * without modifying any file. This allows the metadata to be checked before the quorum starts. */
#include "broker/log/read/offline_reader.h"
#include "broker/quorum/format/offline.h"
#include "broker/quorum/format/snapshot.h"
#include "broker/quorum/state/voter_history.h"
#include "common/wire/record_iterator.h"

struct inspection {
    quorum_inspect_fn *visit;
    void *ctx;
    struct snapshot_path dir;
    char snapshot_name[64]; /* file name of the newest snapshot; "" if there is none */
    int64_t snapshot_end;
    struct quorum_log_position end;
    struct epoch_table epochs;
    bool in_snapshot;
    enum err error; /* the first error found while decoding the records */
    struct err_text text;
};

/* A directory listing callback that finds the newest complete snapshot. File names arrive sorted
 * and start with a zero-padded offset, so the last snapshot listed is the newest. */
static void find_snapshot(void *ctx, const char *name, bool is_dir)
{
    struct inspection *inspection = ctx;
    struct quorum_snapshot_id id;
    bool partial = false;
    if (!is_dir && snapshot_name_parse(name, &id, &partial) && !partial) {
        snprintf(inspection->snapshot_name, sizeof inspection->snapshot_name, "%s", name);
        inspection->snapshot_end = id.end_offset;
        inspection->end = (struct quorum_log_position){id.end_offset, id.epoch};
    }
}

static void visit_batch(void *ctx, const struct batch *batch, const uint8_t *data)
{
    struct inspection *inspection = ctx;
    struct record_iterator walk;
    struct record record;
    if (inspection->error == ERR_NONE && !inspection->in_snapshot &&
        batch->base_offset > inspection->end.end_offset) {
        err_set(&inspection->text, "no snapshot or segment has the offsets %lld to %lld",
                (long long)inspection->end.end_offset, (long long)batch->base_offset - 1);
        inspection->error = ERR_TRUNCATED;
    }
    if (inspection->error == ERR_NONE) {
        inspection->error =
            record_iterator_init(&walk, data, batch->size, batch->size, &inspection->text);
    }
    if (inspection->error != ERR_NONE) {
        return;
    }
    if (!inspection->in_snapshot) {
        bool follows = batch->base_offset == inspection->end.end_offset;
        epoch_table_add_batch(&inspection->epochs, batch, data,
                              follows ? inspection->end.epoch : 0);
        inspection->end =
            (struct quorum_log_position){batch_next_offset(batch), batch->partition_leader_epoch};
    }
    while (inspection->error == ERR_NONE && record_iterator_next(&walk, &record)) {
        int64_t offset = inspection->in_snapshot ? inspection->snapshot_end - 1 : record.offset;
        bool control = (batch->attributes & BATCH_CONTROL) != 0;
        if (control && record_control_type(record.key) == CONTROL_KRAFT_VERSION) {
            int16_t level = 0;
            inspection->error = quorum_parse_version(record.value, &level, &inspection->text);
        } else if (control && record_control_type(record.key) == CONTROL_SNAPSHOT_HEADER) {
            epoch_table_read_header(&inspection->epochs, record.value);
        } else if (!control && offset >= 0 && record.value.size > 0) {
            inspection->visit(inspection->ctx, record.value.data, (size_t)record.value.size,
                              offset);
        }
    }
    record_iterator_free(&walk);
}

enum err quorum_inspect(struct env_fs *fs, const char *dir, quorum_inspect_fn *visit, void *ctx,
                        struct quorum_log_summary *summary, struct err_text *text)
{
    struct inspection inspection = {.visit = visit, .ctx = ctx};
    snprintf(inspection.dir.path, sizeof inspection.dir.path, "%s/%s-0", dir, QUORUM_TOPIC);
    enum err error = env_fs_list(fs, inspection.dir.path, find_snapshot, &inspection, text);
    struct quorum_log_position snapshot = inspection.end;
    if (error == ERR_NONE && inspection.snapshot_name[0] != '\0') {
        char path[sizeof inspection.dir.path + sizeof inspection.snapshot_name];
        snprintf(path, sizeof path, "%s/%s", inspection.dir.path, inspection.snapshot_name);
        inspection.in_snapshot = true;
        error = log_inspect_file(fs, path, 0, visit_batch, &inspection, text);
        inspection.in_snapshot = false;
        if (error == ERR_CORRUPT && inspection.snapshot_end == 0) {
            error = ERR_NONE; /* The bootstrap snapshot covers no records. */
        } else if (error == ERR_CORRUPT) {
            err_wrap(text, "%s", path);
        }
    }
    if (error == ERR_NONE) {
        error = log_inspect_segments(fs, inspection.dir.path, inspection.snapshot_end, visit_batch,
                                     &inspection, text);
    }
    if ((error == ERR_NONE || error == ERR_TRUNCATED) && inspection.error != ERR_NONE) {
        err_set(text, "%s", inspection.text.text);
        error = inspection.error;
    }
    if (summary != NULL) {
        summary->end = inspection.end;
        summary->epochs = inspection.epochs;
        summary->mark = epoch_table_mark(&inspection.epochs, snapshot.end_offset, snapshot.epoch);
    } else {
        mem_free(inspection.epochs.items);
    }
    return error;
}
