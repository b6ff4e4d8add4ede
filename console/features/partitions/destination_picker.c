/* The picker for the leaders of a topic or of marked rows. It lists the brokers, and a choice opens
 * the preview of `partition move-leader`. */
#include "console/core/engine/action_ops.h"
#include "console/core/engine/marked.h"
#include "console/core/term/panel.h"
#include "console/core/ui/commands.h"
#include "console/core/views/pane.h"
#include "console/features/partitions/kinds.h"
#include "console/features/partitions/leader_targets.h"
#include "console/features/partitions/screens.h"

/* The picker refers to its objects by name and id, because each poll replaces the snapshot. */
struct destination {
    char topic[ACTION_TOPIC_BYTES]; /* Or MARKED_ARGUMENT. */
    int32_t broker;                 /* Under the cursor. */
    bool moves_off;
    char typed[12]; /* The first digits of a broker's id. */
};

/* What one broker has of the selection. */
struct share {
    const struct model_broker *broker;
    int64_t leader_count;
    int64_t candidate_count; /* The other partitions that it could lead. */
};

static struct destination *destination_of(struct ui *ui)
{
    static const struct ui_state_type type = {.size = sizeof(struct destination)};
    return ui_state(ui, &type);
}

/* Returns a share for each broker of `m`, and describes the selection in `name`. */
static struct share *count_shares(struct ui *ui, const struct model *m, struct arena *arena,
                                  char name[TEXT_MAX])
{
    struct share *shares = arena_array(arena, (size_t)m->broker_count + 1, sizeof *shares);
    for (int i = 0; i < m->broker_count; i++) {
        shares[i].broker = &m->brokers[i];
    }
    struct action_spec spec;
    struct selection s;
    action_spec_init(&spec, &action_spread_leaders);
    snprintf(spec.topic, sizeof spec.topic, "%s", destination_of(ui)->topic);
    if (str_equal(spec.topic, MARKED_ARGUMENT)) {
        action_dialog_add_marks(ui, &spec);
    }
    bool exists = selection_resolve(&spec, m, arena, &s, nullptr);
    action_spec_free(&spec);
    text_format(name, "%s", exists ? selection_describe(&s, TEXT_BUFFER) : "no partition");
    FOR_EACH(p, s.partitions, s.partition_count) {
        FOR_EACH(r, (*p)->replicas, (*p)->replica_count) {
            const struct model_broker *b = model_find_broker(m, r->broker);
            struct share *share = &shares[b != nullptr ? b - m->brokers : m->broker_count];
            share->leader_count += r->broker == (*p)->leader;
            share->candidate_count +=
                r->broker != (*p)->leader && leader_targets_may_lead(m, *p, r);
        }
    }
    return shares;
}

static void choose(struct ui *ui, bool spreads)
{
    const struct destination *d = destination_of(ui);
    const char *words[] = {d->topic, TEXT_NUMBER(d->broker)};
    const char *name = spreads        ? "partition move-leader --spread"
                       : d->moves_off ? "partition move-leader --off"
                                      : "partition move-leader --to";
    ui->picker = nullptr;
    action_dialog_run_command(ui, command_named(ui->grammar, name),
                              (struct action_arguments){words, .count = spreads ? 1 : 2});
}

/* An id chooses its broker at once, unless another id begins with it. */
static void type_digit(struct ui *ui, const struct model *m, int key)
{
    struct destination *d = destination_of(ui);
    const char *typed = TEXT_FORMAT("%s%c", d->typed, key);
    int match_count = 0;
    bool is_whole = false;
    FOR_EACH(b, m->brokers, m->broker_count) {
        const char *id = TEXT_FORMAT("%d", (int)b->id);
        if (starts_with(id, typed) && match_count++ == 0) {
            d->broker = b->id;
            is_whole = str_equal(id, typed);
        }
    }
    snprintf(d->typed, sizeof d->typed, "%.10s", match_count > 0 ? typed : "");
    if (match_count == 1 && is_whole) {
        choose(ui, false);
    }
}

static void move_cursor(struct destination *d, const struct model *m, int step)
{
    int at = FIND_INDEX(i, m->broker_count, m->brokers[i].id == d->broker);
    d->broker = m->brokers[(MAX(at, 0) + step + m->broker_count) % m->broker_count].id;
    d->typed[0] = '\0';
}

static void handle_key(struct ui *ui, int key)
{
    const struct model *m = ui_displayed_model(ui);
    struct destination *d = destination_of(ui);
    enum input input = keys_lookup(key);
    if (m == nullptr || m->broker_count == 0 || input == INPUT_BACK || input == INPUT_QUIT) {
        ui->picker = nullptr;
    } else if (input == INPUT_UP || input == INPUT_DOWN) {
        move_cursor(d, m, input == INPUT_UP ? -1 : 1);
    } else if (input == INPUT_OPEN || key == 's') {
        choose(ui, key == 's');
    } else if (key == 'o') {
        d->moves_off = !d->moves_off;
    } else if (key >= '0' && key <= '9') {
        type_digit(ui, m, key);
    }
}

static const struct share *share_of(const struct row *row)
{
    return row->item;
}

static void broker_value(const struct row *row, struct cell *c)
{
    CELL_ADD(c, STYLE_KEY, "[%d]", (int)share_of(row)->broker->id);
}

static void rack_value(const struct row *row, struct cell *c)
{
    cell_text(c, share_of(row)->broker->rack);
}

static void leads_value(const struct row *row, struct cell *c)
{
    cell_number(c, share_of(row)->leader_count);
}

static void candidates_value(const struct row *row, struct cell *c)
{
    cell_number(c, share_of(row)->candidate_count);
}

static void total_value(const struct row *row, struct cell *c)
{
    cell_number(c, share_of(row)->broker->leaders);
}

static const struct column columns[] = {
    {"broker", 6, 0, TEXT_RIGHT, 0, .value = broker_value},
    {"rack", 4, 16, TEXT_LEFT, 8, .value = rack_value},
    {"leads of these", 14, 0, TEXT_RIGHT, 0, .value = leads_value},
    {"could also lead", 15, 0, TEXT_RIGHT, 0, .value = candidates_value},
    {"leaders on broker", 17, 0, TEXT_RIGHT, 9, .value = total_value},
};

static int draw(struct ui *ui, struct screen *s, struct area body)
{
    LOCAL_ARENA(arena);
    const struct model *m = ui_displayed_model(ui);
    const struct destination *d = destination_of(ui);
    if (m == nullptr) {
        return 0;
    }
    char name[TEXT_MAX];
    const struct share *shares = count_shares(ui, m, &arena, name);
    struct table t;
    table_init(&t, columns, (int)ARRAY_LENGTH(columns));
    FOR_EACH(share, shares, m->broker_count) {
        table_add(&t, (struct row){{"", share->broker->id}, .item = share});
    }
    table_end(&t);
    int at = FIND_INDEX(i, m->broker_count, m->brokers[i].id == d->broker);
    t.selected = (size_t)MAX(at, 0);
    bool is_boxed = body.rows >= VIEW_BOXED_ROWS;
    int rows = MIN(m->broker_count + 2 + is_boxed, body.rows);
    struct panel_frame frame = {
        TEXT_FORMAT("Move %s which broker?", d->moves_off ? "leaders OFF" : "leaders to"), name,
        STYLE_NORMAL, is_boxed};
    table_draw_in(&t, s, panel_draw(s, pane_bottom_rows(body, rows), frame),
                  TABLE_PLAIN_TITLES | TABLE_CURSOR);
    table_free(&t);
    return rows;
}

void destination_picker_open(struct ui *ui, const struct object *o)
{
    static const struct view_hint hints[] = {{"1 2... Enter", "choose"},
                                             {"o", "off or to"},
                                             {"s", "spread evenly"},
                                             {"Esc", "cancel"},
                                             {}};
    static const struct picker picker = {handle_key, draw, hints};
    LOCAL_ARENA(arena);
    const struct model *m = ui_displayed_model(ui);
    struct destination *d = destination_of(ui);
    *d = (struct destination){.broker = MODEL_NO_BROKER};
    snprintf(d->topic, sizeof d->topic, "%s", text_or(o->name, MARKED_ARGUMENT));
    /* The cursor starts on the broker with the fewest leaders that could take some. */
    const struct share *best = nullptr;
    const struct share *shares = count_shares(ui, m, &arena, TEXT_BUFFER);
    FOR_EACH(share, shares, m->broker_count) {
        if (share->candidate_count > 0 &&
            (best == nullptr || share->broker->leaders < best->broker->leaders)) {
            best = share;
        }
    }
    if (best == nullptr) {
        UI_WARN(ui, "cannot move the leaders: no follower is in sync and fit to lead");
        return;
    }
    d->broker = best->broker->id;
    ui->picker = &picker;
}
