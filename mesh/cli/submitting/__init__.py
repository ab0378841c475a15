"""The steps of `mesh submit`. The command and its options are declared in `mesh/cli/rendering/submit.py`.

command    adds the renderer's own options to the command, and reports what Ctrl-C left behind
words      finds job files and a missing URL among the words, before click parses them
flags      the parsed options, which apply to every scene
targets    one entry for each job: the files, and the scenes chosen within them
repository checks the scenes out of Git or Subversion
archived   plans a job from an archive
planning   inspects each scene and checks its output, before anything is uploaded
farm       has a member's temporary node find the other machines, and leave a job with them
sending    uploads and submits the planned jobs, then detaches from them or follows them
"""
