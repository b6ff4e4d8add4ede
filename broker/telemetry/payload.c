#include "broker/telemetry/payload.h"

#include <math.h>

#include "broker/telemetry/otlp.pb-c.h"
#include "common/wire/decompress.h"

enum { DELTA_TEMPORALITY = 1, DECODED_BYTES_PER_BYTE = 16, ALLOCATION_OVERHEAD_BYTES = 16 };

/* The metrics of the Java client and of librdkafka that the console shows, without the prefix
 * "org.apache.kafka.". A fetch's latency is left out, because it includes the wait for records. */
static const struct {
    const char *name;
    enum client_reported measure;
} REPORTED[] = {
    {"producer.request.latency.avg", CLIENT_REPORTED_LATENCY_AVG_MS},
    {"producer.node.request.latency.avg", CLIENT_REPORTED_LATENCY_AVG_MS},
    {"consumer.coordinator.commit.latency.avg", CLIENT_REPORTED_LATENCY_AVG_MS},
    {"producer.request.latency.max", CLIENT_REPORTED_LATENCY_MAX_MS},
    {"producer.node.request.latency.max", CLIENT_REPORTED_LATENCY_MAX_MS},
    {"consumer.coordinator.commit.latency.max", CLIENT_REPORTED_LATENCY_MAX_MS},
    {"producer.record.retry.rate", CLIENT_REPORTED_RETRY_RATE},
    {"producer.record.error.rate", CLIENT_REPORTED_ERROR_RATE},
};

struct decoder_memory {
    struct arena arena;
    size_t left_bytes;
    bool is_exhausted;
};

static void *allocate(void *ctx, size_t size)
{
    struct decoder_memory *memory = ctx;
    if (size > memory->left_bytes || memory->left_bytes - size < ALLOCATION_OVERHEAD_BYTES) {
        memory->is_exhausted = true;
        return NULL;
    }
    memory->left_bytes -= size + ALLOCATION_OVERHEAD_BYTES;
    return arena_alloc(&memory->arena, size);
}

/* The arena is freed as a whole. */
static void keep(UNUSED void *ctx, UNUSED void *block)
{
}

static bool is_subscribed(const char *name, struct setting_list prefixes)
{
    return ARRAY_ANY(prefix, prefixes.items, prefixes.count,
                     strcmp(*prefix, "*") == 0 || starts_with(name, *prefix));
}

static enum telemetry_field field_of(const char *attribute)
{
    return strcmp(attribute, "topic") == 0       ? TELEMETRY_TOPIC
           : strcmp(attribute, "partition") == 0 ? TELEMETRY_PARTITION
           : strcmp(attribute, "node_id") == 0 || strcmp(attribute, "node.id") == 0
               ? TELEMETRY_NODE
               : TELEMETRY_ATTRIBUTES;
}

struct key {
    char text[TELEMETRY_KEY_BYTES];
    size_t size;
    bool is_invalid;
};

static void put_char(struct key *key, char c)
{
    key->is_invalid |= key->size == sizeof key->text - 1;
    if (!key->is_invalid) {
        key->text[key->size++] = c;
    }
}

static void put_text(struct key *key, const char *text)
{
    for (; *text != '\0' && !key->is_invalid; text++) {
        key->is_invalid = *text < ' ' || *text > '~';
        put_char(key, *text);
    }
}

static void put_value(struct key *key, const Otlp__Value *value)
{
    char number[32] = "";
    Otlp__Value__ValueCase type = value != NULL ? value->value_case : OTLP__VALUE__VALUE__NOT_SET;
    if (type == OTLP__VALUE__VALUE_AS_INT) {
        snprintf(number, sizeof number, "%" PRId64, value->as_int);
    } else if (type == OTLP__VALUE__VALUE_AS_DOUBLE) {
        snprintf(number, sizeof number, "%g", value->as_double);
    }
    put_text(key, type == OTLP__VALUE__VALUE_AS_STRING ? value->as_string
                  : type != OTLP__VALUE__VALUE_AS_BOOL ? number
                  : value->as_bool                     ? "true"
                                                       : "false");
}

static void make_key(struct key *key, const char *name, const Otlp__Point *point)
{
    put_text(key, name);
    put_char(key, '\t');
    for (enum telemetry_field field = TELEMETRY_TOPIC; field < TELEMETRY_FIELDS; field++) {
        size_t start = key->size;
        for (size_t i = 0; i < point->n_attributes && !key->is_invalid; i++) {
            const Otlp__Attribute *attribute = point->attributes[i];
            if (field_of(attribute->key) != field) {
                continue;
            }
            put_text(key, key->size > start ? "," : "");
            if (field == TELEMETRY_ATTRIBUTES) {
                put_text(key, attribute->key);
                put_char(key, '=');
            }
            put_value(key, attribute->value);
        }
        put_char(key, '\t');
    }
}

/* A client reports some metrics for each broker. The report has the worst. */
static void add_to_report(struct client_report *report, const char *name, double value)
{
    static const char PREFIX[] = "org.apache.kafka.";
    for (size_t i = 0; i < ARRAY_LENGTH(REPORTED); i++) {
        double *worst = &report->values[REPORTED[i].measure];
        if (value >= 0 && value > *worst && strncmp(name, PREFIX, strlen(PREFIX)) == 0 &&
            strcmp(name + strlen(PREFIX), REPORTED[i].name) == 0) {
            *worst = value;
        }
    }
}

static void add_metric(struct telemetry_payload *out, const Otlp__Metric *metric)
{
    const Otlp__Series *series = metric->sum != NULL ? metric->sum : metric->gauge;
    if (series == NULL) {
        out->dropped++;
        return;
    }
    for (size_t i = 0; i < series->n_points; i++) {
        const Otlp__Point *point = series->points[i];
        double value = point->value_case == OTLP__POINT__VALUE_AS_INT      ? (double)point->as_int
                       : point->value_case == OTLP__POINT__VALUE_AS_DOUBLE ? point->as_double
                                                                           : (double)NAN;
        /* The Java client sends NaN for an average of no samples. */
        if (!isfinite(value)) {
            continue;
        }
        add_to_report(&out->report, metric->name, value);
        struct key key = {.is_invalid = out->count == TELEMETRY_POINTS_MAX};
        make_key(&key, metric->name, point);
        if (key.is_invalid) {
            out->dropped++;
            continue;
        }
        bool is_sum = series == metric->sum;
        out->points[out->count++] =
            (struct telemetry_point){arena_strdup(&out->arena, key.text), value,
                                     .is_counter = is_sum && series->is_monotonic,
                                     is_sum && series->temporality == DELTA_TEMPORALITY};
    }
}

DEFINE_ORDER(by_key, struct telemetry_point, strcmp(a->key, b->key))

static void collect_points(const Otlp__MetricsData *data, struct setting_list prefixes,
                           struct telemetry_payload *out)
{
    out->points = arena_array(&out->arena, TELEMETRY_POINTS_MAX, sizeof *out->points);
    for (size_t r = 0; r < data->n_resources; r++) {
        for (size_t s = 0; s < data->resources[r]->n_scopes; s++) {
            const Otlp__ScopeMetrics *scope = data->resources[r]->scopes[s];
            for (size_t m = 0; m < scope->n_metrics; m++) {
                if (is_subscribed(scope->metrics[m]->name, prefixes)) {
                    add_metric(out, scope->metrics[m]);
                }
            }
        }
    }
    qsort(out->points, out->count, sizeof *out->points, by_key);
    size_t kept = 0;
    for (size_t i = 0; i < out->count; i++) {
        if (kept == 0 || by_key(&out->points[kept - 1], &out->points[i]) != 0) {
            out->points[kept++] = out->points[i];
        }
    }
    out->dropped += (int64_t)(out->count - kept);
    out->count = kept;
}

enum err telemetry_payload_decode(enum batch_codec codec, struct wire_bytes data,
                                  size_t limit_bytes, struct setting_list prefixes,
                                  struct telemetry_payload *out)
{
    LOCAL_BYTES(plain);
    struct decoder_memory memory = {.left_bytes = DECODED_BYTES_PER_BYTE * limit_bytes};
    enum err error =
        batch_decompress(codec, data.data, (size_t)data.size, limit_bytes, &plain, NULL);
    out->report = client_report_unknown();
    if (error == ERR_NONE) {
        const Otlp__MetricsData *decoded = otlp__metrics_data__unpack(
            &(ProtobufCAllocator){allocate, keep, &memory}, plain.size, plain.data);
        error = decoded != NULL ? ERR_NONE : memory.is_exhausted ? ERR_TOO_LARGE : ERR_CORRUPT;
        if (decoded != NULL) {
            collect_points(decoded, prefixes, out);
        }
    }
    arena_free(&memory.arena);
    return error;
}
