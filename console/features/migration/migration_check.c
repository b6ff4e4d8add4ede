#include <unistd.h>

#include "console/base/json_strings.h"
#include "console/core/app/options.h"
#include "console/features/migration/commands.h"
#include "console/features/migration/survey.h"

enum { INDENT = 11, COLUMNS = 80, OBJECTS_SHOWN = 8 };

static const struct {
    const char *name;
    const char *label;
    int status;
    const char *conclusion;
} severities[] = {
    [MIGRATION_READY] = {"ready", "", CHECK_OK, "The cluster is ready to migrate."},
    [MIGRATION_WARNING] = {"warning", "WARNING", CHECK_WARNING,
                           "The cluster can migrate if you accept the warnings."},
    [MIGRATION_UNCHECKED] = {"unchecked", "UNCHECKED", CHECK_UNKNOWN,
                             "The check is incomplete, so there may be blockers."},
    [MIGRATION_BLOCKER] = {"blocker", "BLOCKER", CHECK_CRITICAL,
                           "The cluster cannot migrate until the blockers are resolved."},
};

/* Shows the object that is being read, or erases the line if `object` is empty. */
static void show_progress(const char *object)
{
    if (isatty(STDERR_FILENO)) {
        fprintf(stderr, "%-8s%-50.50s\r", object[0] != '\0' ? "Reading" : "", TEXT_SAFE(object));
    }
}

static void print_paragraph(const char *label, const char *text)
{
    text = TEXT_SAFE(text);
    for (size_t size = 0; (size = text_line(text, COLUMNS - INDENT)) > 0; text += size) {
        printf("%-*s%.*s\n", INDENT, label, (int)size - (text[size - 1] == ' '), text);
        label = "";
    }
}

static void print_finding(const struct migration_finding *finding)
{
    char objects[TEXT_MAX] = "";
    for (size_t i = 0; i < finding->object_count && i < OBJECTS_SHOWN; i++) {
        text_add(objects, "%s%s", i > 0 ? ", " : "", finding->objects[i]);
    }
    print_paragraph(severities[finding->severity].label, finding->problem);
    print_paragraph("  Affects", objects);
    if (finding->object_count > OBJECTS_SHOWN) {
        printf("%*sand %zu more; --format json lists all\n", INDENT, "",
               finding->object_count - OBJECTS_SHOWN);
    }
    print_paragraph("  Remedy", finding->remedy);
    putchar('\n');
}

static json_t *encode_finding(const struct migration_finding *finding)
{
    json_t *objects =
        JSON_ARRAY_OF(item, finding->objects, finding->object_count, json_text_encode(*item));
    return json_pack("{s:s, s:o, s:o, s:o}", "severity", severities[finding->severity].name,
                     "problem", json_text_encode(finding->problem), "remedy",
                     json_text_encode(finding->remedy), "objects", objects);
}

int migration_check_run(const struct options *o)
{
    struct migration_report report = {0};
    migration_survey(o->target.bootstrap, o->target.connection, o->timeout_ms, show_progress,
                     &report);
    show_progress("");
    json_t *findings = o->format == FORMAT_JSON ? json_array() : NULL;
    for (enum migration_severity level = report.worst; level > MIGRATION_READY; level--) {
        for (size_t i = 0; i < report.count; i++) {
            if (report.findings[i].severity == level && findings != NULL) {
                json_array_append_new(findings, encode_finding(&report.findings[i]));
            } else if (report.findings[i].severity == level) {
                print_finding(&report.findings[i]);
            }
        }
    }
    if (findings != NULL) {
        json_text_print_new(
            json_pack("{s:s, s:o}", "status", severities[report.worst].name, "findings", findings),
            stdout);
    } else {
        puts(severities[report.worst].conclusion);
        puts("Kafka does not reveal its files and secrets. Check them on each node with:\n"
             "  barnabasd --config server.properties --check-config");
    }
    int status = severities[report.worst].status;
    arena_free(&report.arena);
    return fflush(stdout) == 0 ? status : CHECK_UNKNOWN;
}
