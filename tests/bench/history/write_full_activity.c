/* Gives a stopped broker the largest past that its topics and groups can have, for activity.py:
 *
 *   write_full_activity METADATA_DIR <NAMES
 *
 * Each line of NAMES is a topic's id and its name, which is also that of its group. Every interval
 * of eight days gets a value. The program prints the store's size, and the CPU time that recording
 * a batch takes. */
#include <time.h>

#include "broker/history/activity_file.h"

enum { BUDGET_BYTES = 42 << 20, OBJECTS_MAX = 20000, NAME_BYTES = 64, TIMED_ROUNDS = 100 };
enum { HOUR_MS = 3600 * 1000, TEN_MINUTES_MS = 600 * 1000, TEN_SECONDS_MS = 10 * 1000 };

static struct {
    struct uuid topic_id;
    char name[NAME_BYTES];
} pairs[OBJECTS_MAX];
static int pair_count;

static int64_t read_clock_ns(clockid_t clock)
{
    struct timespec now;
    clock_gettime(clock, &now);
    return (now.tv_sec * INT64_C(1000000000)) + now.tv_nsec;
}

static void write_topics(struct activity_store *store, int64_t at_ms)
{
    FOR_EACH(pair, pairs, pair_count) {
        struct activity_write write = {pair->topic_id, 5000,        500000,    1,
                                       "User:orders",  "10.0.3.17", pair->name};
        activity_store_add_write(store, &write, at_ms);
    }
}

static void sample_groups(struct activity_store *store, int64_t at_ms)
{
    FOR_EACH(pair, pairs, pair_count) {
        struct activity_position position = {pair->topic_id, .offset = at_ms,
                                             .end_offset = at_ms + 9,
                                             .topic = wire_str(pair->name)};
        struct activity_group_sample sample = {pair->name, .owner = 1, .member_count = 1,
                                               .positions = &position, .position_count = 1};
        activity_store_add_sample(store, &sample, at_ms);
    }
}

static bool save(const struct activity_store *store, const char *dir, int32_t file, int64_t now_ms)
{
    LOCAL_ARENA(arena);
    LOCAL_BYTES(content);
    activity_file_encode_header(store, now_ms, 0, true, &content);
    for (int32_t i = 0; i < ACTIVITY_FILE_SLOTS; i++) {
        activity_file_encode_slot(store, (file * ACTIVITY_FILE_SLOTS) + i, now_ms, &content);
    }
    FILE *out = fopen(arena_printf(&arena, "%s/" ACTIVITY_FILE_PREFIX "%d", dir, file), "we");
    if (out == nullptr) {
        return false;
    }
    bool is_written = fwrite(content.data, 1, content.size, out) == content.size;
    return fclose(out) == 0 && is_written;
}

int main(int argc, char **argv)
{
    char id[NAME_BYTES];
    while (pair_count < OBJECTS_MAX && scanf("%63s %63s", id, pairs[pair_count].name) == 2 &&
           uuid_parse(id, &pairs[pair_count].topic_id)) {
        pair_count++;
    }
    if (argc != 2 || pair_count == 0) {
        fprintf(stderr, "usage: write_full_activity METADATA_DIR <NAMES\n");
        return 2;
    }
    int64_t now_ms = read_clock_ns(CLOCK_REALTIME) / 1000000;
    struct activity_store *store = activity_store_new(BUDGET_BYTES, now_ms - ACTIVITY_KEPT_MS);
    for (int64_t age_ms = ACTIVITY_KEPT_MS; age_ms > 0;) {
        write_topics(store, now_ms - age_ms);
        sample_groups(store, now_ms - age_ms);
        sample_groups(store, now_ms - age_ms + 1); /* Progress needs two samples. */
        age_ms -= age_ms > ACTIVITY_DAY_MS + HOUR_MS ? HOUR_MS
                  : age_ms > 2L * TEN_MINUTES_MS     ? TEN_MINUTES_MS
                                                     : TEN_SECONDS_MS;
    }
    int64_t start_ns = read_clock_ns(CLOCK_PROCESS_CPUTIME_ID);
    for (int i = 0; i < TIMED_ROUNDS; i++) {
        write_topics(store, now_ms);
    }
    printf("The store has %.1f MiB, and recording a batch takes %" PRId64 " ns.\n",
           (double)activity_store_bytes(store) / (1 << 20),
           (read_clock_ns(CLOCK_PROCESS_CPUTIME_ID) - start_ns) / TIMED_ROUNDS / pair_count);
    bool is_saved = true;
    for (int32_t file = 0; file < activity_file_count(store) && is_saved; file++) {
        is_saved = save(store, argv[1], file, now_ms);
    }
    if (!is_saved) {
        perror(argv[1]);
    }
    activity_store_free(store);
    return is_saved ? 0 : 1;
}
