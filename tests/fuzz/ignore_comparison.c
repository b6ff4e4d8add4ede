/* Replaces libFuzzer's hooks for comparisons at link time; see CMakeLists.txt. */
void ignore_comparison(void);

void ignore_comparison(void)
{
}
