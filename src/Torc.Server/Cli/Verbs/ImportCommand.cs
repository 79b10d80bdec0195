using System.CommandLine;
using Torc.Commands.Migration;
using Torc.Server.Cli.Client;
using Torc.Server.Cli.Migration;
using Torc.Server.Cli.Migration.Sources;
using Torc.Server.Cli.Migration.Target;
using Torc.Server.Cli.Migration.Text;
using Torc.Server.Platform.Settings;
using Torc.Server.Services.Migration;

namespace Torc.Server.Cli.Verbs;

/// <summary><c>torc import</c>: reads Redis's data here, and writes it to a running cluster as a client.</summary>
internal sealed class ImportCommand
{
    internal static readonly string[] Examples =
    [
        "torc import dump.rdb --node db1:6379             load a file",
        "torc import redis://old:6379 --follow            copy a server and its changes, until Ctrl-C",
        "torc import redis://old:6379 --verify            only compare both sides",
    ];

    private readonly Argument<string?> _source = new("source")
    {
        Description = "An RDB, AOF, CSV or JSON Lines file, an AOF directory, or redis://[[USER]:PASSWORD@]HOST[:PORT] "
            + $"(rediss:// for TLS). The password can also be in {RedisSource.PasswordVariable}.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Option<string> _node = AccessOptions.Node(ConnectionOptions.LocalHttpAddress);
    private readonly Option<bool> _follow = VerbOptions.Switch("--follow",
        "After copying a server, apply its changes until you press Ctrl-C. Requires an empty cluster.");
    private readonly Option<bool> _verify = VerbOptions.Switch("--verify",
        "Only compare the source with the cluster. With --follow, compare them after Ctrl-C.");
    private readonly Option<bool> _finish = VerbOptions.Switch("--finish",
        "End an import that was killed or lost its source, and let its keys expire again. Takes no source.");
    private readonly Option<bool> _replace = VerbOptions.Switch("--replace", "Overwrite keys that exist.");
    private readonly Option<bool> _skipExisting = VerbOptions.Switch("--skip-existing", "Keep keys that exist.");
    private readonly Option<bool> _flush = VerbOptions.Switch("--flush",
        "First delete all keys and functions of the cluster.");
    private readonly Option<bool> _skipUnsupported = VerbOptions.Switch("--skip-unsupported",
        "List the keys and commands that Torc cannot store, and continue without them.");
    private readonly Option<string> _database = VerbOptions.Text("--db", "NUMBER", "Import only this database.");
    private readonly Option<string> _into = VerbOptions.Text("--into", "NUMBER",
        "With --db: the database to import into. Default: the same database.");
    private readonly Option<string> _format = VerbOptions.Text("--format", FileFormats.Names,
        "The file's format. Default: chosen by its extension and contents.");
    private readonly Option<string> _authorities = VerbOptions.Text("--source-cacert", "FILE",
        "The CA certificates to trust for the source. Default: the system's.");
    private readonly Option<string> _certificate = VerbOptions.Text("--source-cert", "FILE",
        "The client certificate, for a source that requires one.");
    private readonly Option<string> _key = VerbOptions.Text("--source-key", "FILE",
        "The private key of that certificate, if it is in a separate file.");

    private Func<string> _aftermath = static () => "Nothing was changed.";

    internal static Command Make() => new ImportCommand().Describe();

    private Command Describe()
    {
        var command = new Command("import", "Copy data from Redis, Valkey or a file into a running cluster.")
        {
            _source, _node, _follow, _verify, _replace, _skipExisting, _flush, _skipUnsupported, _database, _into,
            _format, _finish, _authorities, _certificate, _key,
        };
        var access = new AccessOptions(command);
        command.SetAction((parsed, _) =>
            MigrationFailure.Guard(cancelled => Run(parsed, access.Read(parsed), cancelled), () => _aftermath()));
        return command;
    }

    private bool Run(ParseResult parsed, NodeAccess access, CancellationToken cancelled)
    {
        ImportOptions options = OptionsOf(parsed);
        IImportSource? source = SourceOf(parsed, access.TimeoutMs);
        var target = new TargetCluster(parsed.GetValue(_node)!, access);
        if (source is null)
            return Finish(target);
        if (source is RedisSource server && server.TorcClusterId == target.Id)
            throw new MigrationException($"{source.Name} is the target cluster itself. Use the address of Redis");
        if (parsed.GetValue(_follow))
        {
            var import = new LiveImport((RedisSource)source, target, options);
            _aftermath = () => import.Aftermath;
            return import.Run(parsed.GetValue(_verify), cancelled);
        }
        if (parsed.GetValue(_verify))
        {
            using var comparison = new SourceComparison(target, options);
            return comparison.Run(source, cancelled);
        }
        var once = new OneTimeImport(source, target, options, cancelled);
        _aftermath = () => once.Aftermath;
        once.Run();
        return true;
    }

    private bool Finish(TargetCluster target)
    {
        using var cluster = new FailoverChannel(target);
        OpenImport open = OpenImport.Read(cluster)
            ?? throw new MigrationException("this cluster has no unfinished import");
        _aftermath = static () => LiveImport.FinishAdvice;
        new ClusterSweeps(cluster).FinishReplay(open.Source);
        Console.WriteLine("Expiry times are restored.");
        return true;
    }

    private IImportSource? SourceOf(ParseResult parsed, int timeoutMs)
    {
        string? name = parsed.GetValue(_source);
        if (parsed.GetValue(_finish))
            return name is null ? null : throw new SettingException("--finish takes no source.");
        if (string.IsNullOrEmpty(name))
            throw new SettingException("name a source, such as dump.rdb or redis://HOST:PORT.");
        if (!name.Contains("://", StringComparison.Ordinal))
        {
            return parsed.GetValue(_follow)
                ? throw new SettingException("--follow requires a running server, such as redis://HOST:PORT.")
                : new FileSource(name, FileFormats.Parse(parsed.GetValue(_format)));
        }
        var tls = new ClientTlsOptions
        {
            Authorities = parsed.GetValue(_authorities) ?? "",
            Certificate = parsed.GetValue(_certificate) ?? "",
            Key = parsed.GetValue(_key) ?? "",
        };
        return new RedisSource(name, tls with { IsAsked = tls != new ClientTlsOptions() }, timeoutMs);
    }

    private ImportOptions OptionsOf(ParseResult parsed)
    {
        VerbOptions.RequireAtMostOne(parsed, _replace, _skipExisting, _flush, _finish);
        VerbOptions.RequireAtMostOne(parsed, _follow, _database, _finish);
        VerbOptions.RequireAtMostOne(parsed, _flush, _database);
        if (!parsed.GetValue(_follow))
            VerbOptions.RequireAtMostOne(parsed, _verify, _replace, _skipExisting, _flush, _finish);
        ExistingKeys existing = parsed.GetValue(_replace) ? ExistingKeys.Replace
            : parsed.GetValue(_skipExisting) ? ExistingKeys.Skip
            : parsed.GetValue(_flush) ? ExistingKeys.Flush
            : ExistingKeys.Refuse;
        (long, int)? only = null;
        if ((VerbOptions.Database(parsed, _into) ?? VerbOptions.Database(parsed, _database)) is { } into)
        {
            only = uint.TryParse(parsed.GetValue(_database), out uint from)
                ? (from, into)
                : throw new SettingException("--into requires --db with the number of the source's database.");
        }
        return new ImportOptions(existing, parsed.GetValue(_skipUnsupported), only);
    }
}
