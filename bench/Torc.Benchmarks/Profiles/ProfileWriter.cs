using System.IO.Compression;
using System.Reflection;
using System.Reflection.Emit;

namespace Torc.Benchmarks.Profiles;

/// <summary>
/// Writes recordings as a .mibc file, the profile format of the ReadyToRun compiler. The .NET team's converter,
/// dotnet-pgo, is not on nuget.org.
/// </summary>
/// <remarks>
/// The file is a zipped assembly whose IL is data and never runs:
/// <code>
/// AssemblyDictionary:  ldstr "Assembly;"  ldtoken Methods  pop
/// Methods:             { ldtoken method  ldstr "InstrumentationDataStart"  { probe }  ldstr "InstrumentationDataEnd"  pop }
/// probe:               ldc 15  ldc offset  ldc kind  ldc count  ldc detail  { ldc value | ldtoken sample }
/// </code>
/// </remarks>
internal sealed class ProfileWriter
{
    private const int AllFieldsFollow = 15;
    private const int NoSample = 0;
    private const int UnknownSample = 1;

    private readonly PersistedAssemblyBuilder _assembly = new(new AssemblyName("Profile"), typeof(object).Assembly);
    private readonly ModuleBuilder _module;
    private readonly ILGenerator _il;

    private ProfileWriter()
    {
        const MethodAttributes global = MethodAttributes.Public | MethodAttributes.Static;
        _module = _assembly.DefineDynamicModule("Profile");
        MethodBuilder methods = _module.DefineGlobalMethod("Methods", global, null, null);
        _il = methods.GetILGenerator();

        // The compiler reads a group if it compiles the group's assemblies, and it always compiles all of Torc's.
        ILGenerator groups = _module.DefineGlobalMethod("AssemblyDictionary", global, null, null).GetILGenerator();
        groups.Emit(OpCodes.Ldstr, "Torc.Node;");
        groups.Emit(OpCodes.Ldtoken, methods);
        groups.Emit(OpCodes.Pop);
    }

    internal static int Run(string output, string[] recordings)
    {
        var writer = new ProfileWriter();
        HashSet<MethodBase> written = [];
        foreach (RecordedMethod recorded in ProfileMerge.Merge(recordings.SelectMany(RecordedMethod.ReadAll)))
        {
            if (ServerMembers.Find(recorded) is { } method && written.Add(method))
                writer.Write(method, recorded.Probes);
        }
        if (written.Count == 0)
        {
            Console.Error.WriteLine("The recordings name no method of this build. Build the solution and record again.");
            return 1;
        }
        writer.Save(output);
        Console.WriteLine($"Wrote the profiles of {written.Count:N0} methods to {output}");
        return 0;
    }

    private void Write(MethodBase method, Probe[] probes)
    {
        WriteMember(method);
        _il.Emit(OpCodes.Ldstr, "InstrumentationDataStart");
        foreach (Probe probe in probes)
        {
            foreach (int field in (int[])[AllFieldsFollow, probe.Offset, (int)probe.Kind, probe.Values.Length, probe.Detail])
                _il.Emit(OpCodes.Ldc_I4, field);
            if (probe.IsCounter)
                _il.Emit(OpCodes.Ldc_I4, checked((int)probe.Count));
            else
                WriteSamples(probe);
        }
        _il.Emit(OpCodes.Ldstr, "InstrumentationDataEnd");
        _il.Emit(OpCodes.Pop);
    }

    private void WriteSamples(Probe probe)
    {
        foreach (string sample in probe.Values)
        {
            if (sample == ProfileMerge.NoSample)
                _il.Emit(OpCodes.Ldc_I4, NoSample);
            else if (probe.Kind == ProbeKind.CalledTypes)
                WriteMember(ServerMembers.FindType(sample));
            else
                WriteMember(ServerMembers.FindMethod(sample));
        }
    }

    private void WriteMember(MemberInfo? member)
    {
        switch (member)
        {
            case Type type:
                _il.Emit(OpCodes.Ldtoken, type);
                break;
            case MethodInfo method:
                _il.Emit(OpCodes.Ldtoken, method);
                break;
            case ConstructorInfo constructor:
                _il.Emit(OpCodes.Ldtoken, _module.GetMethodMetadataToken(constructor));
                break;
            default:
                _il.Emit(OpCodes.Ldc_I4, UnknownSample);
                break;
        }
    }

    private void Save(string path)
    {
        _module.CreateGlobalFunctions();
        using var zip = new ZipArchive(File.Create(path), ZipArchiveMode.Create);
        using Stream entry = zip.CreateEntry($"{Path.GetFileName(path)}.dll", CompressionLevel.SmallestSize).Open();
        _assembly.Save(entry);
    }
}
