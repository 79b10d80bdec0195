using Npgsql;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.SqlDifferential;

/// <summary>
/// A generated expression gives exactly the text and the type that PostgreSQL gives, or an error. Torc may refuse an
/// expression that PostgreSQL answers, but it must not answer one that PostgreSQL refuses.
/// </summary>
public sealed class ValueTwinTests(ITestOutputHelper output)
{
    private const int DifferencesShownMax = 60;
    private const double AnsweredShareMin = 0.7, RefusedShareMax = 0.05;

    [SystemFact]
    public void A_sample_of_expressions_has_no_silent_difference() => Compare(expressions: 600, defaultSeed: 1);

    [SystemFact]
    [Trait(Nightly.Trait, Nightly.SqlValues)]
    public void Twenty_thousand_expressions_have_no_silent_difference() => Compare(expressions: 20_000, defaultSeed: 2);

    private void Compare(int expressions, int defaultSeed)
    {
        int seed = int.TryParse(Environment.GetEnvironmentVariable("TORC_SQL_SEED"), out int given)
            ? given
            : defaultSeed;
        int port = FreePorts.Take();
        using TorcCluster cluster = TorcCluster.Start(1, _ => [$"--sql-port={port}"], "--durability=os");
        using var postgres = new PostgresServer();
        using NpgsqlConnection reference = SqlTwinTests.Connect(postgres.Port, PostgresServer.User),
            torc = SqlTwinTests.Connect(port);
        var random = new RandomSql(seed, ValueGrammar.Rules);
        Fill(torc, reference, random);
        List<string> differences = [], refusals = [];
        int answered = 0;

        for (int left = expressions; left > 0; left--)
        {
            string statement = random.Generate("{statement}");
            SqlAnswer expected = SqlAnswer.Exact(reference, statement), actual = SqlAnswer.Exact(torc, statement);
            if (actual.Head == "XX000" || actual.Error is null)
            {
                if (actual.DifferenceTo(expected, isOrdered: true) is { } difference)
                    differences.Add($"{statement}\n    gave {difference}");
                answered++;
            }
            else if (expected.Error is null)
            {
                refusals.Add(actual.Head);
            }
        }

        output.WriteLine($"Seed {seed}: {answered} answered, {expressions - answered - refusals.Count} errors in both, "
            + $"{refusals.Count} refused by Torc alone ({string.Join(", ", refusals.CountBy(static code => code))})");
        Assert.True(differences.Count == 0, $"TORC_SQL_SEED={seed}: {differences.Count} differences\n"
            + string.Join('\n', differences.OrderBy(static difference => difference.Length).Take(DifferencesShownMax)));
        answered.ShouldBeGreaterThan((int)(expressions * AnsweredShareMin));
        refusals.Count.ShouldBeLessThan((int)(expressions * RefusedShareMax));
    }

    /// <summary>
    /// Inserts the same random rows into both servers. A row that Torc refuses, for example for a time beyond the year
    /// 9999, is generated again.
    /// </summary>
    private static void Fill(NpgsqlConnection torc, NpgsqlConnection reference, RandomSql random)
    {
        foreach (NpgsqlConnection server in new[] { torc, reference })
            SqlAnswer.Exact(server, $"CREATE TABLE vals ({ValueGrammar.Columns})").Error.ShouldBeNull();
        for (int id = 1, attempts = 1; id <= ValueGrammar.Rows; attempts++)
        {
            string insert = random.Generate($"INSERT INTO vals VALUES ({id}, {ValueGrammar.Row})");
            string? refusal = SqlAnswer.Exact(torc, insert).Error;
            attempts.ShouldBeLessThan(3 * ValueGrammar.Rows, refusal);
            if (refusal is not null)
                continue;
            SqlAnswer.Exact(reference, insert).Error.ShouldBeNull(insert);
            id++;
        }
    }
}
