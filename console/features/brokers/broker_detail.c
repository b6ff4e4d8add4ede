/* The details of one broker, for the pane below the brokers view. */
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/term/panel.h"
#include "console/core/views/pane.h"
#include "console/features/brokers/screens.h"

enum { LABEL_CELLS = 10, VALUE_CELLS = 12, STATISTICS_LINES = 4, KAFKA_LINES = 2 };

static int count_rows(const struct model_broker *b, bool boxed)
{
    const struct broker_status *s = broker_status_of(b);
    return (s->read_ms == 0 ? KAFKA_LINES : STATISTICS_LINES + (s->restart_count > 0)) + 1 + boxed;
}

static void put_line(struct screen *s, struct area area, int line, const char *label,
                     enum style style, const char *text)
{
    if (line < area.rows && area.columns > LABEL_CELLS) {
        screen_put(s, area.row + line, area.column, STYLE_DIM, label);
        int cells = area.columns - LABEL_CELLS;
        screen_put(s, area.row + line, area.column + LABEL_CELLS, style,
                   text_fit(text, cells < text_cells(text) ? cells : text_cells(text), TEXT_LEFT,
                            TEXT_BUFFER));
    }
}

static void add_rate(char out[TEXT_MAX], const char *before, int64_t bytes_per_s, const char *after)
{
    text_add(out, "%s%s%s %s", before, TEXT_SIZE(bytes_per_s), model_known(bytes_per_s) ? "/s" : "",
             after);
}

static const char *latencies_text(const int64_t *values_us, char out[TEXT_MAX])
{
    static const char *const names[LATENCY_KINDS] = {"produce", "request", "fsync", "event loop"};
    char value[TEXT_MAX];
    out[0] = '\0';
    for (int i = 0; i < LATENCY_KINDS; i++) {
        const char *text = values_us == NULL ? names[i] : broker_latency_text(values_us[i], value);
        text_add(out, "%s", text_fit(text, VALUE_CELLS, TEXT_LEFT, TEXT_BUFFER));
    }
    return out;
}

static void draw_statistics(const struct broker_status *status, struct screen *s, struct area area)
{
    char text[TEXT_MAX] = "";
    add_rate(text, "", status->bytes_per_s[TRAFFIC_IN], "in");
    add_rate(text, ", ", status->bytes_per_s[TRAFFIC_OUT], "out");
    add_rate(text, area.columns > 90 ? "; replication " : "; repl. ",
             status->bytes_per_s[TRAFFIC_REPLICATION_IN], "in");
    add_rate(text, ", ", status->bytes_per_s[TRAFFIC_REPLICATION_OUT], "out");
    put_line(s, area, 0, "traffic", STYLE_NORMAL, text);
    put_line(s, area, 1, "latency", STYLE_DIM, latencies_text(NULL, text));
    put_line(s, area, 2, "  mean", STYLE_NORMAL, latencies_text(status->mean_us, text));
    put_line(s, area, 3, "  p99", STYLE_NORMAL, latencies_text(status->p99_us, text));
    if (status->restart_count > 0 && status->restart_settings != NULL) {
        text_format(text, "a restart applies %s", status->restart_settings);
        put_line(s, area, STATISTICS_LINES, "pending", STYLE_WARNING, text);
    }
}

static void draw_panel(const struct model *m, const struct model_broker *b, struct screen *s,
                       struct area area, bool boxed)
{
    const struct broker_status *status = broker_status_of(b);
    bool is_stale = model_is_stale(m, status->read_ms);
    char note[TEXT_MAX] = "";
    char *title = TEXT_FORMAT("Broker %d", (int)b->id);
    if (b->host != NULL) {
        text_add(title, " at %s:%d", b->host, (int)b->port);
    }
    if (status->version != NULL) {
        text_add(title, ", version %s", status->version);
    }
    if (status->read_ms != 0 && b->fenced && status->contact == CONTACT_SILENT) {
        /* Its state is "down", like that of a broker whose process has ended. */
        text_add(note, "not responding for %s", TEXT_AGE(model_age_ms(m, status->read_ms)));
    } else if (is_stale) {
        text_add(note, "%s ago", TEXT_AGE(model_age_ms(m, status->read_ms)));
    } else if (status->read_ms != 0) {
        text_add(note, "up %s", TEXT_AGE(model_age_ms(m, status->started_ms)));
    }
    struct area inside = panel_draw(
        s, area, (struct panel_frame){title, note, is_stale ? STYLE_WARNING : STYLE_DIM, boxed});
    if (status->read_ms != 0) {
        draw_statistics(status, s, inside);
        return;
    }
    if (status->has_only_kafka_apis && model_broker_responds(m, b->id)) {
        put_line(
            s, inside, 0, "leads", STYLE_NORMAL,
            TEXT_FORMAT("%s of its %s replicas", TEXT_COUNT(b->leaders), TEXT_COUNT(b->replicas)));
        put_line(s, inside, 1, "response", STYLE_NORMAL,
                 broker_latency_text(broker_response_us(b), TEXT_BUFFER));
        return;
    }
    put_line(s, inside, 0, "unknown", STYLE_NORMAL,
             "version, uptime, bytes out, latencies and pending settings");
    put_line(s, inside, 1, "", STYLE_DIM,
             !model_broker_responds(m, b->id) ? "The broker is not responding."
             : b->reports_statistics          ? "They require Describe on the cluster."
                                              : "Kafka's standard APIs do not report them.");
}

int broker_detail_pane(const struct view *v, const struct row *row, struct screen *s,
                       struct area body)
{
    if (row == NULL) {
        return 0;
    }
    const struct model_broker *b = row->item;
    bool boxed = body.rows >= VIEW_BOXED_ROWS;
    int rows = pane_spare_rows(v, body);
    if (rows > 0) {
        draw_panel(v->model, b, s, pane_fitted_rows(body, rows, count_rows(b, boxed)), boxed);
    }
    return rows;
}
