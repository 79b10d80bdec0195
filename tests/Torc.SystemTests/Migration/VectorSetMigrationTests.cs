using System.Globalization;
using Torc.Base;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Migration;

/// <summary>Moves vector sets from a real Redis to Torc and back.</summary>
[Trait(Nightly.Trait, Nightly.Migration)]
public sealed class VectorSetMigrationTests
{
    private const int Elements = 300, Dimensions = 21;

    private static readonly (string Start, string Options)[] Forms =
        [("q8", "Q8"), ("f32", "NOQUANT M 4"), ("bin", "BIN"), ("reduced REDUCE 10", "NOQUANT")];

    private readonly SeededRandom _random = new(1);

    [SystemFact]
    public void Vector_sets_are_imported_followed_changed_and_exported()
    {
        using var folder = new TemporaryDirectory();
        using var source = new RedisServer(RedisBuild.Redis8, Transfer.SourceOptions);
        using TorcCluster cluster = TorcCluster.Start(1, "--storage=memory");
        using RespClient redis = source.Connect(), torc = cluster[0].Connect();
        Write(redis, "copied");
        using TorcProcess import = Transfer.Follow(source.Port, cluster[0]);
        Write(redis, "replayed");

        Transfer.CutOver(import);
        ServerContents.ShouldHave(cluster[0].Port, ServerContents.Of(source.Port));

        Write(torc, "new");
        Transfer.Run(cluster[0], 0, "export", folder.Sub("vectors.rdb"));
        Transfer.ShouldLoad(RedisBuild.Redis8, folder.Sub("vectors.rdb"), ServerContents.Of(cluster[0].Port));
    }

    private void Write(RespClient server, string prefix)
    {
        foreach ((string start, string options) in Forms)
        {
            string key = start.Split(' ')[0];
            for (int number = 0; number < Elements; number++)
            {
                IEnumerable<string> values = Enumerable.Range(0, Dimensions)
                    .Select(_ => (_random.NextDouble() - 0.5).ToString(CultureInfo.InvariantCulture));
                Run($"VADD {start} VALUES {Dimensions} {string.Join(' ', values)} {prefix}{number} {options}");
                Run(number % 2 == 0 ? $"VSETATTR {key} {prefix}{number} [{number}]" : $"VREM {key} copied{number / 3}");
            }
        }

        void Run(string command) => server.Call(command.Split(' ')).IsError.ShouldBeFalse(command);
    }
}
