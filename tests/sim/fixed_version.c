/* Replaces common/base/version.h in the simulator. The version is part of some messages, so its
 * length would otherwise change the run of a seed with a release, or outside a Git checkout. */
const char *__wrap_version_release(void);
const char *__wrap_version_string(void);

const char *__wrap_version_release(void)
{
    return "0.0.0";
}

const char *__wrap_version_string(void)
{
    return "0.0.0+00000000";
}
