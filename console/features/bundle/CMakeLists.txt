feature(LINKS Headers::ARCHIVE)
