return await Torc.Cli.Verbs.TorcCommands.Run(args);
