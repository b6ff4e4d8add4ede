/* The cluster fixture's snapshots list the offsets and CRC of every committed batch, so that a
 * loaded snapshot can be compared with the committed log. */
#include "tests/unit/quorum/cluster_fixture_snapshots.h"

#include "common/wire/batch.h"

struct state {
    size_t count;
    struct cluster_batch batches[];
};

static enum err write(const void *from, enum err (*put)(void *to, const void *record, size_t size),
                      void *to)
{
    const struct state *state = from;
    enum err e = ERR_NONE;
    for (size_t i = 0; e == ERR_NONE && i < state->count; i++) {
        e = put(to, &state->batches[i], sizeof state->batches[i]);
    }
    return e;
}

void member_on_snapshot_due(void *ctx)
{
    struct member *member = ctx;
    struct cluster *cluster = member->cluster;
    assert_int_equal(quorum_delivered_offset(member->quorum), member->expected_offset);
    size_t count = 0;
    while (count < cluster->committed_count &&
           cluster->committed[count].base_offset < member->expected_offset) {
        count++;
    }
    if (rng_below(sim_rng(cluster->sim), 8) == 0 && !cluster->never_skips_snapshots) {
        /* Occasionally skip the snapshot, as the real server does during a metadata transaction. */
        return;
    }
    struct state *state = mem_alloc(sizeof *state + count * sizeof state->batches[0]);
    state->count = count;
    memcpy(state->batches, cluster->committed, count * sizeof state->batches[0]);
    struct quorum_snapshot_source source = {.write = write,
                                            .release = mem_free,
                                            .state = state,
                                            .timestamp_ms = env_wall_ms(member->env)};
    quorum_snapshot(member->quorum, &source);
    cluster->snapshots_written++;
}

static void check_batch(struct member *member, const uint8_t *data, const struct batch *batch)
{
    struct cluster *cluster = member->cluster;
    struct record_iterator walk;
    struct record record;
    struct err_text text;
    if ((batch->attributes & BATCH_CONTROL) != 0) {
        return;
    }
    assert_int_equal(record_iterator_init(&walk, data, batch->size, 1 << 20, &text), ERR_NONE);
    while (record_iterator_next(&walk, &record)) {
        assert_int_equal(record.value.size, sizeof(struct cluster_batch));
        assert_true(member->loaded < cluster->committed_count);
        assert_memory_equal(record.value.data, &cluster->committed[member->loaded],
                            sizeof(struct cluster_batch));
        member->loaded++;
    }
    record_iterator_free(&walk);
}

void member_on_snapshot(void *ctx, const struct quorum_snapshot_chunk *part)
{
    struct member *member = ctx;
    struct cluster *cluster = member->cluster;
    size_t at = 0;
    assert_int_equal(member->active_epoch, -1);
    if (part->first) {
        member->loaded = 0;
    }
    while (at < part->size_bytes) {
        struct batch batch;
        struct err_text text;
        assert_int_equal(batch_parse(part->batches + at, part->size_bytes - at, &batch, &text),
                         ERR_NONE);
        check_batch(member, part->batches + at, &batch);
        at += batch.size;
    }
    if (!part->last) {
        return;
    }
    assert_true(member->loaded > 0);
    assert_int_equal(cluster->committed[member->loaded - 1].last_offset, part->last_offset);
    assert_true(part->last_offset >= member->expected_offset);
    member->expected_offset = part->last_offset + 1;
    cluster->snapshots_loaded++;
}
