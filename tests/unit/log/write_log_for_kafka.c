/* Usage: write_log_for_kafka DIR [compacted]
 *
 * Writes a sample log directory into the existing DIR for Apache Kafka's tools to verify. The log
 * has several segments, compressed batches, idempotent producers, leader epochs, a truncation and
 * transactions. It is optionally compacted. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "tests/unit/log/fixture.h"
#include "tests/unit/log/txn_batches.h"

static void export_file(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    char to[4096];
    const char *name = path + strlen("/data/logs");
    snprintf(to, sizeof to, "%s%s", (const char *)ctx, name);
    for (char *slash = strchr(to + strlen(ctx) + 1, '/'); slash != NULL;
         slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        (void)mkdir(to, 0700);
        *slash = '/';
    }
    FILE *file = fopen(to, "wb");
    if (file == NULL) {
        perror(to);
        return;
    }
    if (size > 0) {
        (void)fwrite(data, 1, size, file);
    }
    (void)fclose(file);
}

int main(int argc, char **argv)
{
    bool compacted = argc == 3 && strcmp(argv[2], "compacted") == 0;
    if (argc != 2 && !compacted) {
        fprintf(stderr, "usage: write_log_for_kafka DIR [compacted]\n");
        return 2;
    }
    struct log_fixture *fx = fixture_new(11);
    fx->config.segment_bytes = 60000;
    fx->config.index_interval_bytes = 4096;
    fx->keyed = compacted;
    fx->tombstones_may_expire = compacted;
    fx->config.compacted = compacted;
    fx->config.min_cleanable_dirty_ratio = 0.01;
    fx->config.delete_retention_ms = 50000;
    bool good = fixture_open(fx);
    log_begin_epoch(fx->log, 0);
    for (int i = 0; good && i < 900; i++) {
        int producer = (int)rng_below(&fx->rng, FIXTURE_PRODUCERS + 1) - 1;
        good = fixture_append(fx, 1 + (int)rng_below(&fx->rng, 5), rng_below(&fx->rng, 400),
                              producer) == 0;
        good = good && (i % 10 != 0 || fixture_run(fx, (int64_t)rng_below(&fx->rng, 100)));
        if (compacted && i % 300 == 299) {
            good = good && fixture_wait_durable(fx);
            log_set_high_watermark(fx->log, log_end(fx->log));
            good = good && fixture_run(fx, 80000) && fixture_check_compacted(fx);
        } else if (i == 500) {
            fixture_truncate(fx, fx->model.items[fx->model.count - 60].base);
            good = good && fixture_run(fx, 1000);
        }
    }
    log_set_high_watermark(fx->log, log_end(fx->log));
    good = good && fixture_wait_durable(fx) && fixture_run(fx, 70000) &&
           (compacted ? fixture_check_compacted(fx) : fixture_check_exact(fx));
    for (int i = 0; good && i < 6; i++) {
        static const enum txn_kind kinds[] = {TXN_DATA, TXN_DATA, TXN_ABORT};
        good = txn_append(fx->log, 2000, kinds[i % 3], env_wall_ms(fx->env)) == ERR_NONE;
    }
    good = good && fixture_wait_durable(fx) && fixture_close(fx);
    sim_disk_walk(fx->node, "/data/logs", export_file, argv[1]);
    fixture_free(fx);
    return good ? 0 : 1;
}
