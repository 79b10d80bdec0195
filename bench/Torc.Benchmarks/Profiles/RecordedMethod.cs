using System.Globalization;

namespace Torc.Benchmarks.Profiles;

/// <summary>The kinds of probe that the profile keeps. The numbers are those of the .NET runtime.</summary>
internal enum ProbeKind
{
    CallCount = 177,
    CalledTypes = 195,
    CalledMethods = 196,
    BranchCount = 385,
}

/// <summary>One place in a method at which the runtime counted or sampled.</summary>
/// <param name="Kind">What the probe records.</param>
/// <param name="Offset">The position in the method's IL.</param>
/// <param name="Detail">The target of a branch, or the flags of a call.</param>
/// <param name="Values">One count, or a fixed number of sampled names.</param>
internal sealed record Probe(ProbeKind Kind, int Offset, int Detail, string[] Values)
{
    internal bool IsCounter => Kind is ProbeKind.CallCount or ProbeKind.BranchCount;

    internal long Count => long.Parse(Values[0], CultureInfo.InvariantCulture);
}

/// <summary>
/// A method in the text file that the runtime writes when <c>DOTNET_WritePGOData</c> is set:
/// <code>
/// @@@ codehash 0x… methodhash 0x… ilSize 0x2F records 0x3
/// MethodName: Namespace.Type.Method
/// Signature: …
/// Schema InstrumentationKind 385 ILOffset 7 Count 1 Other 13     (for each probe, followed by Count values)
/// </code>
/// </summary>
internal sealed record RecordedMethod(string Name, string Signature, int IlBytes, Probe[] Probes)
{
    internal static IEnumerable<RecordedMethod> ReadAll(string path) =>
        File.ReadAllText(path).Split("@@@ ").Skip(1).Select(static text => Parse(text.Split('\n')));

    private static RecordedMethod Parse(string[] lines)
    {
        List<Probe> probes = [];
        for (int line = 3; line < lines.Length && lines[line].StartsWith("Schema ", StringComparison.Ordinal);)
        {
            string[] words = lines[line++].Split(' ');
            var kind = (ProbeKind)Number(words[2]);
            int count = Number(words[6]);
            string[] values = [.. lines[line..(line + count)].Select(WithoutLabel)];
            if (Enum.IsDefined(kind))
                probes.Add(new Probe(kind, Number(words[4]), Number(words[8]), values));
            line += count;
        }
        int ilBytes = Convert.ToInt32(lines[0].Split(' ')[5], 16);
        return new RecordedMethod(WithoutLabel(lines[1]), WithoutLabel(lines[2]), ilBytes, [.. probes]);
    }

    private static int Number(string unsigned) => (int)uint.Parse(unsigned, CultureInfo.InvariantCulture);

    private static string WithoutLabel(string line) => line[(line.IndexOf(' ', StringComparison.Ordinal) + 1)..];
}
