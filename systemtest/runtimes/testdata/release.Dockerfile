# Today's image with the program of the last release.
FROM zabkeeper
COPY zabkeeper /usr/bin/zabkeeper
