#include "console/core/app/reference/alert_reference.h"

#include <ctype.h>

#include "console/base/advice.h"

char *alert_reference_anchor(const struct health_alert *alert, char out[TEXT_MAX])
{
    for (char *c = text_format(out, "#%s", alert->name); *c != '\0'; c++) {
        *c = (char)tolower((unsigned char)*c);
    }
    return out;
}

int alert_reference_count(const struct health_condition *condition)
{
    return ARRAY_SUM(int, alert, condition->alerts, HEALTH_MAX_ALERTS, alert->name != nullptr);
}

/* Puts the advice's commands into code spans. */
static void append_advice(struct bytes *to, const char *rest)
{
    size_t size = 0;
    for (const char *c; (c = advice_find_command(rest, &size)) != nullptr; rest = c + size) {
        const char *quote = c > rest && c[-1] == '`' ? "" : "`";
        bytes_printf(to, "%.*s%s%.*s%s", (int)(c - rest), rest, quote, (int)size, c, quote);
    }
    bytes_printf(to, "%s", rest);
}

static void append_condition(struct bytes *to, const struct health_condition *c)
{
    bytes_printf(to, "| `%s` | %s | %s: %s | ", c->key, model_severity_name(c->severity), c->what,
                 c->cause);
    append_advice(to, c->advice);
    bytes_printf(to, " | %s%s", c->no_alert != nullptr ? "None. " : "", text_or(c->no_alert, ""));
    FOR_EACH(alert, c->alerts, alert_reference_count(c)) {
        bytes_printf(to, "%s[%s](%s)", alert == c->alerts ? "" : ", ", alert->name,
                     alert_reference_anchor(alert, TEXT_BUFFER));
    }
    bytes_printf(to, " |\n");
}

void alert_reference_append(struct bytes *to)
{
    bytes_printf(to, "# Alerts\n\n"
                     "When an alert fires, run `barnabas cluster check`, which names the cause and "
                     "the next step. [Monitoring](monitoring.md) explains how to set up the "
                     "alerts.\n\n"
                     "## Health conditions\n\n"
                     "| Key | Severity | Meaning | Advice | Alerts |\n|---|---|---|---|---|\n");
    HEALTH_EACH(id) {
        append_condition(to, health_condition_of(id));
    }
    bytes_printf(to, "\n## Runbook\n");
    HEALTH_EACH(id) {
        const struct health_condition *c = health_condition_of(id);
        FOR_EACH(alert, c->alerts, alert_reference_count(c)) {
            bytes_printf(to, "\n### %s\n\n%s\n", alert->name, alert->runbook);
        }
    }
}
