process.stdout.write("::set-output name=a::60%25\n");
