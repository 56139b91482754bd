<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="ekssim" tests="{{ cases|length }}" failures="{{ failures }}" errors="0">
  <testsuite name="{{ name }}" tests="{{ cases|length }}" failures="{{ failures }}" errors="0" skipped="{{ skipped }}" time="0">
    <properties>
      <property name="program" value="{{ program }}"/>
      <property name="command" value="{{ command }}"/>
    </properties>
    {% for case in cases %}
    <testcase classname="{{ case.class }}" name="{{ case.name }}" time="0">
      {% if case.verdict in failing %}
      <failure type="{{ case.verdict }}" message="{{ case.message }}">{{ case.why }}</failure>
      {% elif case.verdict == "met" %}
      <system-out>{{ case.message }}</system-out>
      {% else %}
      <skipped message="no verdict: {{ case.message }}"/>
      {% endif %}
    </testcase>
    {% endfor %}
    <system-out>{{ answer|join("\n") }}</system-out>
  </testsuite>
</testsuites>
