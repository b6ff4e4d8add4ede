#include "console/core/app/plan_files.h"

#include <sys/stat.h>
#include <unistd.h>

#include "common/secrets/read_file.h"
#include "console/core/engine/kafka_command.h"

static bool has_other_contents(const char *path, const char *contents)
{
    struct stat status;
    AUTO_FREE char *old = NULL;
    size_t size = 0;
    return stat(path, &status) == 0 && S_ISREG(status.st_mode) && status.st_size > 0 &&
           (file_read(path, &old, &size, NULL) != ERR_NONE || strcmp(old, contents) != 0);
}

static bool write_file(const char *path, const char *contents)
{
    FILE *file = fopen(path, "we");
    if (file == NULL) {
        return false;
    }
    /* A pipe or a terminal cannot be synced. */
    bool written = fputs(contents, file) >= 0 && fflush(file) == 0 &&
                   (fsync(fileno(file)) == 0 || errno == EINVAL);
    return fclose(file) == 0 && written;
}

bool plan_files_save(const struct action *a, bool rollback, const char *path, struct err_text *text)
{
    if (path == NULL) {
        return true;
    }
    AUTO_FREE char *contents = action_kafka_file(a, rollback);
    const char *problem = contents == NULL ? "Kafka's tools have no file for this change"
                          : rollback && has_other_contents(path, contents)
                              ? "it may hold an earlier rollback; remove it or choose another name"
                          : !write_file(path, contents) ? strerror(errno)
                                                        : NULL;
    if (problem != NULL) {
        err_set(text, "nothing was changed: cannot write %.300s: %s", path, problem);
    }
    return problem == NULL;
}
